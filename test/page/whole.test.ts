/** The page as a whole: its themes, a narrow window, a presentation, a ticket, and a screen reader. */

import type { Browser, Page } from 'puppeteer-core'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { Lesson } from '../../src/tools/timeline/api-types.ts'
import { openPage } from '../../src/tools/view/page-node.ts'
import { eventually as polled } from '../support/eventually.ts'
import { expectAccessible, expectPicture, findBrowser, startBrowser, visit } from './browser.ts'
import { recordedLab } from './map-lab.ts'
import { runningLab } from './map-user.ts'
import { ScreenReader } from './screen-reader.ts'

const LESSON: Lesson = {
  title: 'Leases',
  steps: [
    { heading: 'The claim', text: ['A `lease` ends <b>by itself</b>.'] },
    { heading: 'Question', text: ['Why?'], answer: ['Its holder may be dead.'] },
  ],
}

const eventually = (page: Page, expression: string) => polled(() => page.evaluate(expression))
const LESSON_TEXT = 'document.querySelector(".lesson .text").innerText'

describe.skipIf(findBrowser('chrome') === null)(
  titleWithSkipReason('page/whole in Chromium', findBrowser('chrome') === null ? 'no Chromium' : ''),
  () => {
    let browser: Browser
    beforeAll(async () => void (browser = await startBrowser()))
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
      await eventually(page, 'getComputedStyle(document.body).fontSize').toBe('16px')
      expect(await page.$('.filters')).toBeNull()
      await page.click('#unfold')
      await page.waitForSelector('.filters')
      await page.keyboard.press('PageDown')
      await eventually(page, LESSON_TEXT).toMatch(/^Why\?\s+Answer$/)
      await page.click('.lesson summary')
      await eventually(page, LESSON_TEXT).toContain('Its holder may be dead.')
      await expectAccessible(page)
      await page.click('#fold')
      await page.waitForSelector('.lesson .text', { hidden: true })
    })

    it('dismisses a finding, and shows the next one', async () => {
      const shown = recordedLab()
      const find = (text: string) =>
        shown.timeline.add([{ type: 'finding', us: 9e6, text, isProblem: false }])
      const notices = '[...document.querySelectorAll(".notices p span")].map(one => one.textContent)'
      find('first')
      find('second')
      const page = await visit(browser, shown)
      await eventually(page, notices).toEqual(['second'])
      await page.click('.dismiss')
      await eventually(page, notices).toEqual([])
      find('third')
      await eventually(page, notices).toEqual(['third'])
    })

    it('leads a screen reader from a cut to its effect and back, by the keyboard alone and without chatter', async () => {
      const lab = runningLab('docs/examples/labs/leader.yaml')
      lab.controls!.setPace(4)
      // By then all three nodes vote.
      await polled(() => lab.timeline.extent.seconds).toBeGreaterThan(3.5)
      const page = await visit(browser, lab)
      await eventually(page, 'document.querySelector(".notices [role=status]").textContent').toMatch(
        /^n1 leads/,
      )
      const reader = await ScreenReader.start(page)

      await reader.pressUntil('Tab', /^button node n1, runs, leader/)
      await reader.pressUntil('Shift+ArrowRight', /^button link n1--switch, works$/)
      await reader.pressUntil('Enter', /^dialog n1--switch$/)
      await reader.pressUntil('Tab', /^button Cut$/)
      await page.keyboard.press('Enter')
      await polled(() => reader.focused()).toBe('button link n1--switch, cut')
      await polled(() => reader.announced()).not.toEqual([])
      lab.controls!.setPace(0)
      await eventually(page, 'document.querySelector(".state").textContent').toBe('stopped')
      expect(await reader.announced()).toEqual([expect.stringMatching(/^n[23] leads in term/), 'stopped'])

      await reader.pressUntil('Tab', /^button Why did n[23] become the leader\?/)
      await page.keyboard.press('Enter')
      await page.waitForSelector('.causes')
      await reader.pressUntil('Tab', /^button level \d+: .*cut n1--switch/)
      await page.keyboard.press('Enter')
      await eventually(page, 'document.querySelector(".subject").textContent').toContain('cut n1--switch')
      expect((await reader.announced()).at(-1)).toContain('cut n1--switch')

      // In the lanes the active event is read, and must not be announced as well.
      await reader.pressUntil('Shift+Tab', /^listbox Events/)
      const before = await reader.announced()
      await page.keyboard.press('ArrowDown')
      await eventually(page, 'document.querySelector(".subject").textContent').not.toContain('cut n1--switch')
      expect(await reader.announced()).toEqual(before)
      expect(await reader.namesIn('.canvas')).not.toContainEqual(expect.stringMatching(/bit\/s|^n1$/))
    })
  },
)
