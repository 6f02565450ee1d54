"""The dashboard in headless Chromium. Screenshots go to the directory TERCET_SCREENSHOTS, if that is set."""

import json
import os
import subprocess

import lab
from checks import check


def start_server(stack):
    command = [lab.program("tercet"), "dashboard", "--json", "--home", lab.DIRECTORY / "cluster/operator"]
    server = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
    stack.callback(server.kill)
    return json.loads(server.stdout.readline())["url"]


def start_browser(stack):
    # Only this case needs Selenium.
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service

    options = webdriver.ChromeOptions()
    quiet = "--disable-background-networking --disable-component-update --no-proxy-server"
    for argument in f"--headless --no-sandbox --disable-gpu --window-size=1360,1300 {quiet}".split():
        options.add_argument(argument)
    options.ignore_local_proxy_environment_variables()
    browser = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
    stack.callback(browser.quit)
    return browser


class Page:
    def __init__(self, stack, url):
        self.browser = start_browser(stack)
        self.browser.get(url)

    def text(self, selector):
        return self.browser.execute_script("return document.querySelector(arguments[0])?.innerText ?? ''", selector)

    def choose(self, menu, value):
        self.browser.execute_script("document.getElementById(arguments[0]).value = arguments[1]", menu, value)

    def screenshot(self, name):
        if directory := os.environ.get("TERCET_SCREENSHOTS"):
            self.browser.set_window_size(1360, self.browser.execute_script("return document.body.scrollHeight") + 150)
            self.browser.save_screenshot(f"{directory}/{name}.png")

    def check_console(self):
        errors = [each for each in self.browser.get_log("browser") if each["source"] in ("javascript", "security")]
        check(errors == [], f"the console has no errors {errors}")
