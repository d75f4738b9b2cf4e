// Finds and starts the browsers of tests and scripts. puppeteer-core drives them.

import { spawnSync } from 'node:child_process'
import { launch } from 'puppeteer-core'

const PROGRAMS = { chrome: ['chromium', 'chromium-browser', 'google-chrome'], firefox: ['firefox-esr'] }
const CHROME_ARGUMENTS = [
  // The pages are our own; the sandbox needs privileges that a container does not give.
  '--no-sandbox',
  // With these, pictures are the same on all machines.
  '--disable-gpu',
  '--font-render-hinting=none',
  // Chromium would render the menus of its address bar in a process of their own, even without a window.
  '--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,PreloadTopChromeWebUI',
]
const START_TIMEOUT_MS = 120_000

/** @typedef {keyof typeof PROGRAMS} BrowserName */

/** @param {BrowserName} name @returns {string | null} the path of its program; null if it is not installed */
export function findBrowser(name) {
  const script = 'for name; do command -v "$name" && break; done'
  return (
    spawnSync('/bin/sh', ['-c', script, 'sh', ...PROGRAMS[name]], { encoding: 'utf8' }).stdout.trim() || null
  )
}

/**
 * Pages report no requests, unless `networkEnabled` is set. A live page makes dozens each second, and each report costs
 * CPU time in three processes.
 * @param {BrowserName} browser @param {import('puppeteer-core').LaunchOptions} options
 */
export function startBrowser(browser = 'chrome', options = {}) {
  const executablePath = findBrowser(browser)
  if (executablePath === null) throw new Error(`install the package ${PROGRAMS[browser][0]}`)
  // Puppeteer removes --disable-features from the array that it gets.
  const args = browser === 'chrome' ? [...CHROME_ARGUMENTS] : []
  const reports = { networkEnabled: false, issuesEnabled: false }
  return launch({ browser, executablePath, args, timeout: START_TIMEOUT_MS, ...reports, ...options })
}
