version: 2
updates:
  - package-ecosystem: nuget
    directory: /
    schedule:
      interval: monthly
    groups:
      nuget:
        update-types: [minor, patch]
    ignore:
      # The generator and the analyzer must load in the oldest supported SDK.
      - dependency-name: Microsoft.CodeAnalysis.CSharp
  # An update of the console's packages can also need `npm run build`, because the built page is checked in.
  - package-ecosystem: npm
    directories:
      - /packaging/site
      - /src/Ottla.Console/Page
      - /tests/Ottla.Registry.Tests/Node
    schedule:
      interval: monthly
    groups:
      npm:
        update-types: [minor, patch]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
