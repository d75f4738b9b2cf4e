/** The map and the plumbing, used with mouse and keyboard. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Browser, Page } from 'puppeteer-core'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { readLab } from '../../src/lab/index.ts'
import type { Shown } from '../../src/service/view/shown.ts'
import { Timeline } from '../../src/timeline/timeline.ts'
import { simFeed } from '../../src/view/sim-feed.ts'
import { expectPicture, findBrowser, startBrowser, visit } from './browser.ts'
import { ODD_NAME, recordedLab } from './map-lab.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const NEXT_FRAMES = 'new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))'

/** Opens a card, by a part of its spot's name. */
const open = (page: Page, name: string): Promise<void> => page.locator(spot(name)).click()
const spot = (name: string): string => `[data-spot][aria-label*="${name}"]`
const press = (page: Page, text: string): Promise<void> =>
  page.locator(`.stage button::-p-text(${text})`).click()
const textOf = (page: Page, selector: string): Promise<unknown> =>
  page.evaluate(`document.querySelector('${selector}').textContent`)
const focused = (page: Page): Promise<unknown> =>
  page.evaluate('document.activeElement.getAttribute("aria-label")')

async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(`globalThis.axe ?? (() => {${AXE}})(), 0`)
  const found = await page.evaluate(
    'axe.run(".stage").then(({ violations }) => violations.flatMap(one => one.nodes.map(({ html }) => one.id + html)))',
  )
  expect(found).toEqual([])
}

/** The drawing gets a size of its own, so that its picture does not depend on the rest of the page. */
async function expectDrawing(page: Page, name: string): Promise<void> {
  const style = 'document.querySelector(".canvas").style'
  await page.evaluate(
    `Object.assign(${style}, { position: 'fixed', zIndex: 1, inset: 0, width: '520px', height: '400px', backgroundColor: 'white' })`,
  )
  await page.evaluate(NEXT_FRAMES)
  await expectPicture(page, name, '.canvas')
  await page.evaluate(`${style}.cssText = ''`)
  await page.evaluate(NEXT_FRAMES)
}

/** Three nodes in a row, in virtual time. */
function runningLab(): Shown {
  const feed = simFeed(readLab('test/page/map-lab.yaml'))
  const timeline = new Timeline(feed.outline)
  const stop = new AbortController()
  const ended = feed.run(entries => timeline.add(entries), stop.signal)
  onTestFinished(() => {
    stop.abort()
    return ended
  })
  return { timeline, controls: feed.controls, origin: feed.origin }
}

describe.skipIf(findBrowser('chrome') === null)(
  'the map and the plumbing in Chromium',
  { timeout: 180_000 },
  () => {
    let browser: Browser
    beforeAll(async () => {
      browser = await startBrowser()
    }, 180_000)
    afterAll(() => browser.close())

    it('shows a recording, to the eye and to the keyboard, and offers no action', async () => {
      const page = await visit(browser, recordedLab())
      await page.waitForSelector(spot('node n1, runs, leader'))
      await expectDrawing(page, 'map')
      for (const name of [
        'n2, dead',
        'n3, paused',
        'n1--s1, impaired: delay 20ms',
        'n2--s1, cut',
        'cut from n3',
      ])
        expect(await page.$(spot(name)), name).not.toBeNull()

      expect(await page.$$('.map svg [tabindex="0"]')).toHaveLength(1)
      await page.focus('body > header select[aria-label=Colours]')
      await page.keyboard.press('Tab')
      expect(await focused(page)).toContain('node n1')
      const reached = new Set<unknown>()
      await page.keyboard.down('Shift')
      for (let name = await focused(page); !reached.has(name); name = await focused(page)) {
        reached.add(name)
        await page.keyboard.press('ArrowRight')
      }
      await page.keyboard.up('Shift')
      expect(reached.size).toBe((await page.$$('[data-spot]')).length)

      await page.keyboard.press('ArrowRight')
      expect(await focused(page)).toContain('link n1--s1')
      await page.keyboard.press('Enter')
      await page.waitForSelector('.card:focus')
      expect(await textOf(page, '.card')).toContain('n1 sends80 kbit/s, 50 packets/s, 2/s lost')
      expect(await page.$$('.card button, .card input')).toHaveLength(1)
      await page.keyboard.press('Escape')
      await page.waitForSelector('.card', { hidden: true })
      expect(await focused(page)).toContain('link n1--s1')

      const viewBox = (): Promise<unknown> =>
        page.evaluate('document.querySelector("svg[role=group]").getAttribute("viewBox")')
      const whole = await viewBox()
      await page.keyboard.press('+')
      await page.waitForSelector('svg.zoomed')
      expect(await viewBox()).not.toBe(whole)
      await press(page, 'Fit')
      await page.waitForSelector('svg.zoomed', { hidden: true })
      expect(await viewBox()).toBe(whole)

      await open(page, 'kernel host')
      await page.waitForSelector('.card')
      expect(await textOf(page, '.card h3')).toBe(ODD_NAME)
      await open(page, 'node n1')
      await press(page, 'Show plumbing')
      await page.waitForSelector(spot('module impair of eth0, write full'))
      await page.mouse.move(0, 0)
      await expectDrawing(page, 'plumbing')
      await open(page, 'module impair')
      await page.waitForSelector('.card')
      expect(await textOf(page, '.card')).toContain(`dropped7Settings and statenote${ODD_NAME}`)
      expect(await page.$$('img, .card .harms')).toEqual([])
      await expectAccessible(page)
    })

    it('shows the moment of the selected event', async () => {
      const page = await visit(browser, { ...recordedLab(), opening: { selected: 0 } })
      await page.waitForSelector(spot('node n2, runs'))
      expect(await page.$$(spot('cut'))).toEqual([])
    })

    it('breaks and mends a lab that runs, pushes a module and captures', async () => {
      const page = await visit(browser, runningLab(), { isDark: true })
      const does = async (on: string, button: string, then: string): Promise<void> => {
        await open(page, on)
        await press(page, button)
        await page.waitForSelector(spot(then))
        await page.waitForSelector('.card', { hidden: true })
      }
      await does('link b--c', 'Cut c → b', 'link b--c, cut from c')
      await does('link b--c', 'Join', 'link b--c, works')
      await does('node c', 'Kill', 'node c, dead')
      await does('node c', 'Start', 'node c, runs')
      await does('node c', 'Cut c off', 'link b--c, cut by a partition')
      await does('node c', 'Heal', 'link b--c, works')

      await open(page, 'link b--c')
      await page.locator('[name=loss]').fill('much')
      await page.keyboard.press('Enter')
      await page.waitForSelector('.card [role=alert]::-p-text(much)')
      await expectAccessible(page)
      await page.locator('[name=loss]').fill('5 %')
      await page.keyboard.press('Enter')
      await page.waitForSelector(spot('link b--c, impaired: loss 5%'))
      await page.waitForSelector('.card', { hidden: true })

      await open(page, 'node a')
      await press(page, 'Show plumbing')
      await open(page, 'joint of eth0 below ip')
      await (await page.waitForSelector('[name=module]'))!.select('impair')
      await page.type('[name=options]', 'delay=7ms\n')
      await page.waitForSelector('.card', { hidden: true })
      await open(page, 'module impair of eth0')
      await page.waitForSelector('.card dd::-p-text(7)')
      await press(page, 'Remove')
      await page.waitForSelector(spot('module impair'), { hidden: true })

      await open(page, 'joint of eth0 below ip')
      await press(page, 'Capture here')
      await page.waitForSelector('.capture ::-p-text(KiB)')
      await press(page, 'Stop')
      await page.waitForSelector('.capture a[download="a-eth0.pcapng"]')
      expect(await textOf(page, '.capture')).toMatch(/^Captured [1-9]\d* packets on eth0 of a/)
      await page.waitForSelector(spot('module capture'), { hidden: true })
      await press(page, 'Map')
      await page.waitForSelector(`${spot('node a')}:focus`)
    })
  },
)
