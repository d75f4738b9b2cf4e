/** The page as a whole: its themes, a narrow window, a presentation, and a ticket. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Browser, Page } from 'puppeteer-core'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Lesson } from '../../src/timeline/answers.ts'
import { openPage } from '../../src/view/page-node.ts'
import { expectPicture, findBrowser, startBrowser, visit } from './browser.ts'
import { recordedLab } from './map-lab.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

const LESSON: Lesson = {
  title: 'Leases',
  steps: [
    { heading: 'The claim', text: ['A `lease` ends <b>by itself</b>.'] },
    { heading: 'Question', text: ['Why?'], answer: ['Its holder may be dead.'] },
  ],
}

async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(AXE)
  const faults = 'axe.run().then(({ violations }) => violations.map(one => one.id + one.nodes[0].html))'
  expect(await page.evaluate(faults)).toEqual([])
}

const eventually = (page: Page, expression: string) =>
  expect.poll(() => page.evaluate(expression), { timeout: 60_000 })
const LESSON_TEXT = 'document.querySelector(".lesson .text").innerText'

describe.skipIf(findBrowser('chrome') === null)('page/whole in Chromium', () => {
  let browser: Browser
  beforeAll(async () => void (browser = await startBrowser()), 180_000)
  afterAll(() => browser.close())

  it('is dark with the system, light on request, and says how many events it left out', async () => {
    const shown = recordedLab()
    shown.timeline.add([{ type: 'gap', node: 'n1', us: 9e6, count: 1_234 }])
    const page = await visit(browser, shown, { isDark: true, width: 1_000, height: 600 })
    await eventually(page, 'document.querySelector("#left-out")?.textContent').toContain(
      '1,234 events were left out',
    )
    await page.waitForSelector('.event')
    await expectAccessible(page)
    await expectPicture(page, 'dark')
    await page.select('[aria-label=Colours]', 'light')
    await eventually(page, 'getComputedStyle(document.body).backgroundColor').toBe('rgb(243, 244, 246)')
  })

  it('fits a narrow window, behind a ticket that leaves the address bar', async () => {
    const served = await openPage(recordedLab(), { needsTicket: true })
    onTestFinished(() => served.close())
    const page = await visit(browser, served.url, { width: 360 })
    await page.waitForSelector('.event')
    expect(page.url()).not.toContain('ticket')
    await eventually(page, 'document.documentElement.scrollWidth').toBe(360)
  })

  it('presents a lesson, step by step', async () => {
    const page = await visit(browser, { ...recordedLab(), lesson: LESSON, opening: { presents: true } })
    await eventually(page, LESSON_TEXT).toBe('A lease ends <b>by itself</b>.')
    await eventually(page, 'getComputedStyle(document.body).fontSize').toBe('18px')
    expect(await page.$('.filters')).toBeNull()
    await page.click('#unfold')
    await page.waitForSelector('.filters')
    await page.keyboard.press('PageDown')
    await eventually(page, LESSON_TEXT).toMatch(/^Why\?\s+Answer$/)
    await page.click('.lesson summary')
    await eventually(page, LESSON_TEXT).toContain('Its holder may be dead.')
    await expectAccessible(page)
  })
})
