"""Types into `snakepit repl` on a terminal, and waits for what each input must bring."""

import os
import pty
import sys

STEPS = [
    ("", ">>> "),
    ("def twice(n):\r\treturn 2 * n\r\rx = twice(21)\rx\r", "42\r\n"),
    ("x = 0; print('be' + 'gun', flush=True); sum(range(10**12))\r", "begun"),
    ("\x03", "The cell is stopped."),
    ("x + 1\r", "43\r\n"),
    ("print('\\x1b]0;' + 'title')\r", "title\r\n"),
]

pid, terminal = pty.fork()
if pid == 0:
    os.execv(sys.argv[1], sys.argv[1:])
screen = ""
for typed, wanted in STEPS:
    os.write(terminal, typed.encode())
    start = len(screen)
    while wanted not in screen[start:]:
        text = os.read(terminal, 4096).decode(errors="replace")
        print(text, end="", flush=True)
        screen += text
assert "\x1b]0;" not in screen
os.write(terminal, b"\x04")
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
