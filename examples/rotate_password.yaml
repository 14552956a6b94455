# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: rotate_password
title: Rotate the application's PostgreSQL password
settings:
  role: { type: string, default: shop, description: The application's role in PostgreSQL }
  database: { type: string, default: shop, description: The database that the role uses }
  path: { type: string, default: /etc/shop/db_password, description: The file from which the application reads the password }
targets:
  primary: { role: postgres, labels: { pg: primary } }
  apps: { role: app }
locks: [db-password]
steps:
  # After the database has changed, a host that cannot be written is locked out.
  - id: check
    title: Check that each host can take a password
    run: { targets: apps, command: [test, -w, "${{ settings.path }}"], become: root, effect: reads }

  - id: new
    title: Generate a password
    run:
      targets: primary
      expect_targets: 1
      script: |
        password=$(openssl rand -hex 24)
        echo "password=$password"
      effect: reads
    outputs:
      password: { type: secret }

  # \password sends only a hash, so the server cannot log the password.
  - id: set_password
    title: Set the password in PostgreSQL
    run:
      targets: primary
      command: [psql, --no-psqlrc, --command, '\password "${{ settings.role }}"']
      stdin: |
        ${{ steps.new.outputs.password }}
        ${{ steps.new.outputs.password }}
      become: postgres
      effect: changes

  - id: each
    title: Give each host the password
    for_each: { as: app, in: apps }
    steps:
      - id: write
        title: Write the password
        file:
          targets: app
          path: ${{ settings.path }}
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
        FILE: ${{ settings.path }}
        PGHOST: ${{ primary[0].host }}
        PGUSER: ${{ settings.role }}
        PGDATABASE: ${{ settings.database }}
      become: root
      effect: reads
