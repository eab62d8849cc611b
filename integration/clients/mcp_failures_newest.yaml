# The scenarios for the revision 2026-07-28 that fail or warn. The manual's section on conformance has the causes.
server:
  - input-required-result-basic-elicitation
  - input-required-result-basic-list-roots
  - input-required-result-multiple-input-requests
  - input-required-result-multi-round
  # These only warn.
  - input-required-result-ignore-extra-params
  - server-stateless
