# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: rotate_password
title: Rotate the application's PostgreSQL password
settings:
  db_role: { type: string, default: shop, description: The application's role in PostgreSQL }
  db_name: { type: string, default: shop, description: The database that the role uses }
  db_password_file: { type: string, default: /etc/shop/db_password, description: The file from which the application reads the password }
targets:
  primary: { role: postgres, labels: { pg: primary } }
  apps: { role: app }
locks: [db-password]
steps:
  # After the database has changed, a host that cannot be written is locked out.
  - id: check
    title: Check that each host can take a password
    run: { targets: apps, command: [test, -w, "${{ settings.db_password_file }}"], become: root, effect: reads }

  - id: new
    title: Generate a password
    run:
      targets: primary
      expect_targets: 1
      script: |
        NEW=$(openssl rand -hex 24)
        echo "password=$NEW"
      effect: reads
    outputs:
      password: { type: secret }

  # \password sends only a hash, so the server cannot log the password.
  - id: set_password
    title: Set the password in PostgreSQL
    run:
      targets: primary
      command: [psql, --no-psqlrc, --command, '\password "${{ settings.db_role }}"']
      stdin: |
        ${{ steps.new.outputs.password }}
        ${{ steps.new.outputs.password }}
      become: postgres
      effect: changes
    timeout: 1m

  - id: each
    title: Give each host the password
    for_each: { as: app, in: apps }
    steps:
      - id: write
        title: Write the password
        file:
          targets: app
          path: ${{ settings.db_password_file }}
          content: "${{ steps.new.outputs.password }}\n"
          become: root
      - id: reload
        title: Reload the application
        run: { targets: app, service: own, do: reload }

  - id: log_in
    title: Log in from each host
    run:
      targets: apps
      script: |
        PGPASSWORD=$(cat "$FILE") psql --no-psqlrc --no-password --command 'SELECT 1'
      env:
        FILE: ${{ settings.db_password_file }}
        PGHOST: ${{ primary[0].host }}
        PGUSER: ${{ settings.db_role }}
        PGDATABASE: ${{ settings.db_name }}
      become: root
      effect: reads
