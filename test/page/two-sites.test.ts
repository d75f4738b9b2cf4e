/** Two sites with FRR on kernel routers: the mouse cuts the main link, and the page plots the download that goes on. */
import { existsSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { findBrowser, startBrowser, visit } from './browser.ts'
import { open } from './map-user.ts'
import { textsOf, UserShell } from './view-command.ts'

const absent = ['/usr/lib/frr/ospfd', '/usr/bin/iperf3', '/usr/bin/ping'].find(path => !existsSync(path))
const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  (absent === undefined ? '' : `no ${absent}`) ||
  (findBrowser('chrome') === null ? 'no Chromium' : '')

it.skipIf(reason !== '')(
  titleWithSkipReason('page/two-sites: a download moves to the mobile link', reason),
  async () => {
    const shell = new UserShell()
    const browser = await startBrowser()
    onTestFinished(() => browser.close())
    await shell.run('lab up docs/examples/labs/two-sites.yaml')
    // The download ends with the lab.
    const download = shell.run('lab exec pc -- iperf3 -c web -R -t 600').catch(() => {})
    onTestFinished(async () => void (await Promise.all([shell.run('lab down two-sites'), download])))
    const page = await visit(browser, await shell.serve('view two-sites'))
    await page.click('#connections')
    await textsOf(page, '.plots h3').toMatch(/^web:5201 → pc:/)
    await textsOf(page, 'figcaption').toMatch(/queue.*main/)
    const connection = await page.$eval('.plots h3', one => one.textContent)

    await open(page, 'link main')
    await page.locator('.stage button[title="cut main"]').click()
    await textsOf(page, '.plots .fault').toBe('cut main')
    await textsOf(page, '.verdict').toMatch(/^The link's rate limits it to .*: mobile /)
    await textsOf(page, 'figcaption').toMatch(/queue.*mobile/)
    expect(await page.$eval('.plots h3', one => one.textContent)).toBe(connection)
  },
)
