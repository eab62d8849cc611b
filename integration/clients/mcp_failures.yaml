# The scenarios of MCP's conformance suite that fail. The suite also fails if one of these passes.
server:
  # A resource is a function that runs when it's read, so the host never learns that its content has
  # changed. The server therefore doesn't declare the optional capability resources.subscribe.
  - resources-subscribe
  - resources-unsubscribe
