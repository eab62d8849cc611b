"""Finds, builds and prunes a pool's environment, with the standard library alone.

internal/envbuilder runs this package with the pool's base Python, from the text that `bundle`
loads. `answer` has the steps of a request:

1. `wanted` reads the requirements, with `documents` for projects and scripts, and `lock` the pins.
   `unread` warns of what only other tools read, and `layout` finds a project's code.
2. `key` names the environment, with `indexes`, `variables`, `local` and `revision`, and `store`
   looks for it. Each start of a host gets this far, so these modules run no program and need no
   network. Only `setup` has `remote` fetch lists.
3. `build` makes a missing environment. `fill` decides the commands, `installers` and `uvsync` run
   them, and `keep` repeats them after a conflict with a pin. `placeholder` stands for the project
   in a list of requirements, and `uvlock` and `private` hold the build to uv's lock and to private
   indexes. `handover` gives pip's options to uv. `files` and `ingredients` have the last steps.

`interpreter` is about scripts that run without an environment, `deployed` lets bundles share one,
`prune` removes environments, and `ownmetadata` gives a packed project its version and entry points.
"""
