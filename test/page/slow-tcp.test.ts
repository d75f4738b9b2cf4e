/** "Why is TCP slow?" in docs/guides/view.md, with its commands. `PUTNEXT_PLOTS=FILE` also takes its picture. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser, Page } from 'puppeteer-core'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { eventually as polled } from '../support/eventually.ts'
import { until } from '../support/until.ts'
import { expectAccessible, findBrowser, startBrowser, visit } from './browser.ts'
import { recordedLab } from './map-lab.ts'
import { ScreenReader } from './screen-reader.ts'
import { textsOf, UserShell } from './view-command.ts'

const PICTURE = process.env['PUTNEXT_PLOTS']
const SECTION = readFileSync('docs/guides/view.md', 'utf8').split('\n## Why is TCP slow?\n')[1]!
const COMMANDS = SECTION.match(/(?<=^putnext )[^#\n]*[^#\s]/gm)!
const [VIEW, CONNECTIONS, FAULT, RECORD, VIEW_RECORDING] = COMMANDS
const reason = findBrowser('chrome') === null ? 'no Chromium' : ''

const eventually = (page: Page, expression: string) => polled(() => page.evaluate(expression))
const CLOCK = 'parseFloat(document.querySelector(".clock").textContent)'
const SCRUBBED =
  '(({ value, min, max }) => (value - min) / (max - min))(document.querySelector(".scrubber input"))'
const SLIDER = 'document.querySelector(".plots [role=slider]")'

/** Runs in the page: the legend's entries whose colour is missing from their chart. */
const UNDRAWN = `[...document.querySelectorAll('figcaption span')].filter(entry => {
  const canvas = entry.closest('figure').querySelector('canvas')
  const colour = getComputedStyle(entry, '::before').borderTopColor.match(/\\d+/g)
  const pixels = canvas?.getContext('2d').getImageData(0, 0, canvas.width, canvas.height).data ?? []
  return !pixels.some((_, at) => at % 4 === 0 && colour.every((part, i) => Math.abs(pixels[at + i] - part) < 12))
}).map(entry => entry.textContent)`

/** Rows change places while a lab runs, so this click needs no coordinates. */
async function choose(page: Page, sender: string): Promise<void> {
  await page.$eval(`.connections button::-p-text(→ ${sender.replace('1', '2')}:)`, button => button.click())
  await textsOf(page, '.plots h3').toMatch(`${sender}:`)
}

async function pointAt(page: Page, seconds: number): Promise<[x: number, y: number]> {
  const { x, y, width } = (await (await page.waitForSelector('.u-over'))!.boundingBox())!
  const [from, until] = (await page.evaluate(
    `[+${SLIDER}.ariaValueMin, +${SLIDER}.ariaValueMax]`,
  )) as number[]
  return [x + (width * (seconds - from!)) / (until! - from!), y + 10]
}

async function moveTo(page: Page, seconds: number): Promise<void> {
  await page.mouse.click(...(await pointAt(page, seconds)))
  await eventually(page, CLOCK).toBeCloseTo(seconds, 1)
  await eventually(page, `+${SLIDER}.ariaValueNow`).toBeCloseTo(seconds, 1)
}

describe.skipIf(reason !== '')(titleWithSkipReason('page/slow-tcp in Chromium', reason), () => {
  let browser: Browser
  beforeAll(async () => void (browser = await startBrowser()))
  afterAll(() => browser.close())

  it('follows a running simulation, in which a command removes the loss', async () => {
    expect(COMMANDS).toHaveLength(5)
    const shell = new UserShell()
    const page = await visit(browser, await shell.serve(VIEW!))
    await page.click('#connections')
    await textsOf(page, '.connections tr').toMatch(/^b1:.*iB.*loss$/m)
    await choose(page, 'b1')
    expect(await shell.run(CONNECTIONS!)).toContain(':5201')
    await shell.run(FAULT!)
    await textsOf(page, '.plots .fault').toContain('impair radio')
    await textsOf(page, '.verdict').toMatch(/^The link's rate limits it to 3\.\d+ Mbit/)
    expect(await page.$('.verdict[aria-live=off]')).not.toBeNull()
  })

  it('finds the four causes and the cut in a recording, by mouse and by keyboard', async () => {
    const shell = new UserShell()
    await shell.run(RECORD!)
    const page = await visit(browser, await shell.serve(VIEW_RECORDING!))
    await textsOf(page, '.notices .warn').toContain('the lab ended before it')
    expect(await page.$('.notices .bad')).toBeNull()
    while (await page.$('.dismiss')) await page.evaluate('document.querySelector(".dismiss")?.click()')
    await page.click('#connections')
    await page.click('.scrubber input')
    // The scrubber counts events, so the time of its middle depends on the run.
    await eventually(page, `Math.abs(${SCRUBBED} - 0.5)`).toBeLessThan(0.02)
    await eventually(page, `Math.abs(${CLOCK} - 10)`).toBeLessThan(3)
    await moveTo(page, 10)
    const causes = { d1: 'The program', c1: "The peer's window", b1: 'Loss', a1: "The link's rate" }
    for (const [sender, cause] of Object.entries(causes)) {
      await choose(page, sender)
      await textsOf(page, '.verdict').toMatch(new RegExp(`^${cause} limits it to [12][.\\d]* Mbit`))
    }
    await textsOf(page, '.plots .fault').toBe('cut dsl\njoin dsl')
    await textsOf(page, 'figcaption').toMatch(/queuedsl [\d.]+ KiB/)
    const downloadPath = mkdtempSync(join(tmpdir(), 'pn-series-'))
    onTestFinished(() => rmSync(downloadPath, { recursive: true }))
    await (await page.createCDPSession()).send('Page.setDownloadBehavior', {
      behavior: 'allow',
      downloadPath,
    })
    await page.locator('.plots ::-p-text(Save as CSV)').click()
    await until(() => existsSync(join(downloadPath, 'series.csv')))
    expect(readFileSync(join(downloadPath, 'series.csv'), 'utf8')).toContain(',queue,dsl,a1,drops,')
    await page.evaluate('document.activeElement.blur()')
    await page.mouse.move(0, 0)
    for (const theme of ['dark', 'light']) {
      await page.select('[aria-label=Colours]', theme)
      await eventually(page, UNDRAWN).toEqual([])
      await expectAccessible(page)
    }
    if (PICTURE !== undefined) writeFileSync(PICTURE, await page.screenshot())

    await page.mouse.move(...(await pointAt(page, 8)))
    await page.mouse.down()
    await page.mouse.move(...(await pointAt(page, 16)), { steps: 2 })
    await page.mouse.up()
    await eventually(page, `+${SLIDER}.ariaValueMin`).toBeCloseTo(8, 0)
    await eventually(page, CLOCK).toBeCloseTo(10, 1)

    const reader = await ScreenReader.start(page)
    await page.focus('#live')
    await reader.pressUntil('Tab', /^button cut dsl$/)
    await page.keyboard.press('Enter')
    await eventually(page, 'announced.join()').toContain('The path is cut')
    await reader.pressUntil('Tab', /^slider Time in the plots$/)
    await page.keyboard.press('ArrowRight')
    await eventually(page, CLOCK).toBeCloseTo(12.2, 1)
    await reader.pressUntil('Shift+Tab', /^button Packets$/)
    await page.keyboard.press('Enter')
    await textsOf(page, '.event').toMatch(/^a1:\d+ → a2:5201/m)
    expect(await reader.focused()).toBe('button Connections')
    await page.locator('.why ::-p-text(Plot it)').click()
    await page.waitForSelector('.plots canvas')
    await page.setViewport({ width: 360, height: 800 })
    await eventually(page, 'document.documentElement.scrollWidth').toBe(360)
  })

  it('says that entries of an older version have no samples', async () => {
    const page = await visit(browser, recordedLab())
    await page.click('#connections')
    await textsOf(page, '.timeline .empty').toContain('no samples of connections')
    await expectAccessible(page)
  })
})
