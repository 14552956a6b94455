# packaging/build defines the macros 'selfheal_version' and 'files_root'.
Name: selfheal
Version: %{selfheal_version}
Release: 1
Summary: Runbook engine that monitors and heals services
License: Apache-2.0
# The automatic list would have Debian's names.
AutoReqProv: no
Requires: glibc >= 2.34, libstdc++ >= 11, libgcc, libcurl >= 7.76, libssh >= 0.9.6, libpq.so.5()(64bit)
Requires: shadow-utils, tzdata
Recommends: ca-certificates, logrotate

%define _build_id_links none
%define __os_install_post %{nil}

%description
Selfheal checks, simulates, verifies and executes operational runbooks that
are written in YAML. Its daemon monitors nodes and starts runbooks when their
triggers fire. Commands are sent over SSH, and the hosts need no agent.

%install
cp --archive %{files_root}/. %{buildroot}

# The service is not enabled, because it must be configured first. An upgrade restarts it if it is running.
%post
/usr/lib/selfheal/setup --skip-etc
if [ "$1" -gt 1 ] && [ -d /run/systemd/system ]; then
    systemctl try-restart selfheal.service || true
fi

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    systemctl disable --now selfheal.service || true
fi

%postun
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || true
fi

%files
%dir /etc/selfheal
%dir /etc/selfheal/runbooks
%config(noreplace) /etc/selfheal/selfheal.yaml
%config(noreplace) /etc/logrotate.d/selfheal
/usr/bin/selfheal
/usr/lib/selfheal
/usr/lib/systemd/system/selfheal.service
/usr/share/bash-completion/completions/selfheal
/usr/share/fish/vendor_completions.d/selfheal.fish
/usr/share/zsh/site-functions/_selfheal
/usr/share/selfheal
%doc /usr/share/doc/selfheal
%doc /usr/share/man/man1/*
