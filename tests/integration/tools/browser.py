"""Headless Chromium for the tests of the pages. With NOKV_SCREENSHOTS=DIR it saves pictures."""

import base64
import contextlib
import importlib.util
import json
import os
import shutil
import subprocess

from harness import redis_server
from harness.daemons import free_port, listens, wait_until

DESKTOP, PHONE = (1440, 900), (390, 844)
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
         "--disable-dev-shm-usage", "--hide-scrollbars"]
# The shell leads a process group of its own. It ends that group when its input closes, so the
# driver and the browser also end with a test that is killed.
DRIVER = 'chromedriver --port="$0" & read -r _; kill -s KILL 0'


def missing():
    """Why this machine has no browser for tests, or None if it has one."""
    absent = [name for name in ("chromium", "chromedriver") if not shutil.which(name)]
    if importlib.util.find_spec("selenium") is None:
        absent.append("Python module selenium")
    return f"there is no {absent[0]} (deploy/install_deps.sh installs it)" if absent else None


class Browser:
    """A context manager. Its functions take CSS selectors."""

    def __init__(self):
        from selenium import webdriver  # Without this module, the tests are skipped.
        self.actions = lambda: webdriver.ActionChains(self.driver, duration=0)
        self.keys = webdriver.Keys
        with contextlib.ExitStack() as stack:
            self.driver = self.start(stack)
            self.stack = stack.pop_all()

    @staticmethod
    def start(stack):
        """Selenium only connects to the driver. If it started one, it might download one."""
        from selenium import webdriver
        from selenium.webdriver.chromium.remote_connection import ChromiumRemoteConnection
        profile, port = stack.enter_context(redis_server.scratch()), free_port()
        stack.enter_context(subprocess.Popen(["sh", "-c", DRIVER, str(port)], stdin=subprocess.PIPE,
                                             stdout=subprocess.DEVNULL, start_new_session=True))
        wait_until("chromedriver listens", lambda: listens(port))

        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        options.accept_insecure_certs = True  # The tests make their own authority.
        options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
        for flag in [*FLAGS, f"--user-data-dir={profile}",
                     *(["--no-sandbox"] if os.geteuid() == 0 else [])]:
            options.add_argument(flag)
        connection = ChromiumRemoteConnection(f"http://127.0.0.1:{port}", "goog", "chrome", ignore_proxy=True)
        return stack.enter_context(webdriver.Remote(connection, options=options))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stack.close()

    def devtools(self, command, **parameters):
        return self.driver.execute("executeCdpCommand", {"cmd": command, "params": parameters})["value"]

    def run(self, script, *arguments):
        return self.driver.execute_script(script, *arguments)

    def open(self, url):
        """Opens a page on a desktop in light colours, and forgets the logs of the earlier page."""
        self.driver.get("about:blank")
        self.errors()
        self.requests()
        self.resize(DESKTOP)
        self.prefer("light")
        self.driver.get(url)

    def resize(self, size):
        self.devtools("Emulation.setDeviceMetricsOverride", width=size[0], height=size[1],
                      deviceScaleFactor=1, mobile=False)

    def prefer(self, theme):
        """Sets the theme of the system."""
        self.devtools("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-color-scheme", "value": theme},
            {"name": "prefers-reduced-motion", "value": "reduce"}])

    def settle(self):
        """Returns when the page has been drawn again."""
        self.driver.execute_async_script(
            "const again = (n) => n ? requestAnimationFrame(() => again(n - 1)) : arguments[0]();"
            "again(3);")

    def text(self, selector):
        """The text of all visible elements that match, one in each line."""
        return self.run("return [...document.querySelectorAll(arguments[0])]"
                        ".filter((e) => e.checkVisibility()).map((e) => e.textContent).join('\\n')",
                        selector)

    def attribute(self, selector, name):
        return self.run("return document.querySelector(arguments[0])?.getAttribute(arguments[1])",
                        selector, name)

    def click(self, selector):
        self.run("document.querySelector(arguments[0]).scrollIntoView({block: 'center'})", selector)
        self.driver.find_element("css selector", selector).click()

    def press(self, *names):
        """Presses keys, which have Selenium's names such as "TAB"."""
        self.actions().send_keys(*(getattr(self.keys, name) for name in names)).perform()

    def point(self, x, y):
        self.devtools("Input.dispatchMouseEvent", type="mouseMoved", x=x, y=y)
        self.settle()

    def touch(self, x, y):
        self.devtools("Input.dispatchTouchEvent", type="touchStart", touchPoints=[{"x": x, "y": y}])
        self.devtools("Input.dispatchTouchEvent", type="touchEnd", touchPoints=[])
        self.settle()

    def wait(self, what, holds):
        wait_until(lambda: f"{what}:\n{self.run('return document.body.innerText')}\n{self.errors()}", holds,
                   poll_seconds=0.2)

    def wait_for_text(self, selector, wanted):
        self.wait(f"{wanted!r} in {selector}", lambda: wanted in self.text(selector))

    def errors(self):
        """The warnings and errors of the console since the last call."""
        return [entry["message"] for entry in self.driver.get_log("browser")
                if entry["level"] in ("WARNING", "SEVERE")]

    def requests(self):
        """The addresses that were requested since the last call."""
        events = [json.loads(entry["message"])["message"] for entry in self.driver.get_log("performance")]
        return [event["params"]["request"]["url"] for event in events
                if event["method"] == "Network.requestWillBeSent"]

    def overflow(self):
        """Names the parts that are wider than the window, or than the card that they are in."""
        return self.run("""
            return [document.documentElement, ...document.querySelectorAll("header, .card")]
                .filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.id || e.tagName)""")

    def look(self, name):
        """Checks that the page fits a desktop and a phone, and saves both pictures if asked to."""
        for size in (PHONE, DESKTOP):
            self.resize(size)
            self.settle()
            if folder := os.environ.get("NOKV_SCREENSHOTS"):
                self.resize((size[0], self.run("return document.documentElement.scrollHeight")))
                self.settle()
                os.makedirs(folder, exist_ok=True)
                with open(os.path.join(folder, f"{name}-{size[0]}.png"), "wb") as file:
                    file.write(base64.b64decode(self.devtools("Page.captureScreenshot")["data"]))
                self.resize(size)
            if parts := self.overflow():
                raise AssertionError(f"{name}: too wide for {size[0]} pixels: {parts}")
