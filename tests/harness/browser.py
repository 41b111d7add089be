"""A headless Chromium with one page, driven by the DevTools protocol over a pipe. Needs
`tools/in-env --monitoring`."""

import base64
import fcntl
import json
import os
import select
import shutil
import signal
import subprocess
import tempfile

from nodes import check

PATIENCE_S = 60


class Browser:
    """events: what the page has reported, as (method, parameters)."""

    def __init__(self):
        self.profile, self.events, self.unread, self.serial, self.session = tempfile.mkdtemp(), [], b"", 0, None
        (its_in, self.out), (self.into, its_out) = os.pipe(), os.pipe()

        def place_pipes():  # Chromium reads from descriptor 3, and writes to 4
            for number, fd in enumerate([fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 5) for fd in (its_in, its_out)], 3):
                os.dup2(fd, number)

        # Its sandbox refuses to run as root.
        command = ["chromium", "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-proxy-server", "--hide-scrollbars",
                   "--disable-background-networking", "--remote-debugging-pipe", f"--user-data-dir={self.profile}"]  # fmt: skip
        self.process = subprocess.Popen(command, preexec_fn=place_pipes, close_fds=False, start_new_session=True,
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)  # fmt: skip
        os.close(its_in)
        os.close(its_out)
        self.target = self.ask("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.ask("Target.attachToTarget", targetId=self.target, flatten=True)["sessionId"]

    def receive(self):
        while b"\0" not in self.unread:
            check(select.select([self.into], [], [], PATIENCE_S)[0], f"Chromium was silent for {PATIENCE_S} s")
            more = os.read(self.into, 1 << 20)
            check(more, "Chromium has ended")
            self.unread += more
        message, _, self.unread = self.unread.partition(b"\0")
        return json.loads(message)

    def ask(self, method, **params):
        self.serial += 1
        request = {"id": self.serial, "method": method, "params": params} | ({"sessionId": self.session} if self.session else {})
        os.write(self.out, json.dumps(request).encode() + b"\0")
        while (message := self.receive()).get("id") != self.serial:
            self.events.append((message.get("method"), message.get("params")))
        check("error" not in message, f"{method}: {message.get('error')}")
        return message["result"]

    def value(self, expression):
        """Evaluates JavaScript in the page."""
        answer = self.ask("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        check("exceptionDetails" not in answer, f"{expression}: {answer['result'].get('description')}")
        return answer["result"].get("value")

    def open(self, url):
        self.ask("Page.navigate", url=url)

    def look(self, width, scheme):
        """Sets the width of the window in pixels, and the colours: light or dark."""
        self.ask("Emulation.setDeviceMetricsOverride", width=width, height=800, deviceScaleFactor=1, mobile=False)
        self.ask("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def set_hidden(self, hidden):
        window = self.ask("Browser.getWindowForTarget", targetId=self.target)["windowId"]
        self.ask("Browser.setWindowBounds", windowId=window, bounds={"windowState": "minimized" if hidden else "normal"})

    def picture(self, path):
        """Writes the whole page as a PNG file."""
        data = self.ask("Page.captureScreenshot", captureBeyondViewport=True)["data"]
        with open(path, "wb") as f:
            f.write(base64.b64decode(data))

    def close(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        os.close(self.out)
        os.close(self.into)
        shutil.rmtree(self.profile, ignore_errors=True)
