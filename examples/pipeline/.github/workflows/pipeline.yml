# For a repository that has this folder as its root. The runner needs the packages edgelog, edgelog-streams and
# edgelog-connect, and a file with the brokers and the login "ci", whose role can change nothing.
name: Pipeline

on: [push, pull_request]

jobs:
  check:
    runs-on: self-hosted
    env:
      EDGELOG_KAFKA_CONFIG: /etc/edgelog-ci/login.toml
    steps:
      - uses: actions/checkout@v7
      - run: edgelog test .
      - run: edgelog plan . || [ $? = 3 ]  # 3: there are differences, which the log shows
