tests: deploy.yaml
cases:
  - case: every server gets the version
    parameters: { version: "2.0" }
    expect: { outcome: succeeded }
