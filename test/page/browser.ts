/** Opens the page in a real browser, and compares pictures of it. The page has to be built. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import pixelmatch from 'pixelmatch'
import { PNG } from 'pngjs'
import type { Browser, Page } from 'puppeteer-core'
import { expect, onTestFinished } from 'vitest'
import { openPage } from '../../src/tools/view/page-node.ts'
import type { PageSource } from '../../src/tools/view/service/page-source.ts'
import { HANG_MS } from '../support/until.ts'

export { findBrowser, startBrowser } from '../../scripts/project/browsers.mjs'

const PICTURES = 'test/page/pictures'
const DIFFERENCES = 'build/page'
/** Pixels that may differ, beside those of smoothed edges. A changed word has more. */
const DIFFERING_MAX = 20
const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

export interface Visit {
  readonly width?: number
  readonly height?: number
  readonly isDark?: boolean
}

/**
 * Opens a tab that ends with the test. The test fails if the page throws.
 * @param target - a URL, or something for which a server is started
 */
export async function visit(browser: Browser, target: string | PageSource, how: Visit = {}): Promise<Page> {
  const { width = 1_280, height = 800, isDark = false } = how
  const served = typeof target === 'string' ? { url: target, close: () => {} } : await openPage(target)
  const page = await browser.newPage()
  const errors: unknown[] = []
  page.on('pageerror', error => errors.push(error))
  onTestFinished(async () => {
    await page.close()
    await served.close()
    expect(errors).toEqual([])
  })
  page.setDefaultTimeout(HANG_MS)
  await page.setViewport({ width, height })
  if (!(await browser.version()).startsWith('firefox'))
    await page.emulateMediaFeatures([
      { name: 'prefers-color-scheme', value: isDark ? 'dark' : 'light' },
      { name: 'prefers-reduced-motion', value: 'reduce' },
    ])
  await page.goto(served.url)
  await page.waitForSelector('main')
  return page
}

/** Checks the page, or a part of it, against the rules of axe. */
export async function expectAccessible(page: Page, selector?: string): Promise<void> {
  await page.evaluate(`globalThis.axe ?? (() => {${AXE}})(), 0`)
  const faults = `axe.run(${JSON.stringify(selector) ?? ''}).then(({ violations }) => violations.map(one => one.id + one.nodes[0].html))`
  expect(await page.evaluate(faults)).toEqual([])
}

/**
 * Compares the page, or one element, with a stored picture. `PUTNEXT_PICTURES=keep` stores the picture instead.
 * After a failure, build/page has the new picture and the difference.
 */
export async function expectPicture(page: Page, name: string, selector = 'body'): Promise<void> {
  const path = `${PICTURES}/${name}.png`
  // The page draws its arrows a frame after their cards have moved.
  await page.evaluate('new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))')
  const element = (await page.waitForSelector(selector))!
  // To capture beyond the window, Chromium resizes it. On a busy machine, old tiles then show in the picture.
  const bytes = Buffer.from(await element.screenshot({ captureBeyondViewport: false }))
  if (process.env['PUTNEXT_PICTURES'] === 'keep') return writeFileSync(path, bytes)
  expect(existsSync(path), `${path} is missing: run the test with PUTNEXT_PICTURES=keep`).toBe(true)
  mkdirSync(DIFFERENCES, { recursive: true })
  writeFileSync(`${DIFFERENCES}/${name}.png`, bytes)
  const [stored, taken] = [PNG.sync.read(readFileSync(path)), PNG.sync.read(bytes)]
  const { width, height } = stored
  expect([taken.width, taken.height]).toEqual([width, height])
  const difference = new PNG({ width, height })
  const differing = pixelmatch(stored.data, taken.data, difference.data, width, height)
  writeFileSync(`${DIFFERENCES}/${name}.difference.png`, PNG.sync.write(difference))
  expect(differing, `see ${DIFFERENCES}/${name}.difference.png`).toBeLessThan(DIFFERING_MAX)
}
