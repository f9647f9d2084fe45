name: Bug report
description: Ottla fails, or behaves differently from Apache Kafka.
body:
  - type: markdown
    attributes:
      value: Issues are public, so remove passwords and private names. Report a vulnerability privately, as SECURITY.md describes.
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: Give the steps, the result and what you expected. If you have tried the same on Apache Kafka, say what it did.
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: Give the output of `ottla --version`, the operating system, and the client with its version.
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of ottla doctor
      description: Run `ottla doctor --bootstrap-server HOST:PORT` while the problem occurs. If no node is running, say so.
      render: text
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Configs and logs
      description: Add the configs that you have changed, and the log lines from the time of the problem.
      render: text
