/** The map and the plumbing, used with mouse and keyboard. */

import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Browser, Page } from 'puppeteer-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { Film } from '../pictures/film.mjs'
import { eventually } from '../support/eventually.ts'
import { expectAccessible, expectPicture, findBrowser, startBrowser, visit } from './browser.ts'
import { ODD_NAME, recordedLab } from './map-lab.ts'
import { focused, open, press, runningLab, spot, textOf } from './map-user.ts'
import { UserShell } from './view-command.ts'

const NEXT_FRAMES = 'new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))'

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

describe.skipIf(findBrowser('chrome') === null)(
  titleWithSkipReason(
    'the map and the plumbing in Chromium',
    findBrowser('chrome') === null ? 'no Chromium' : '',
  ),
  () => {
    let browser: Browser
    beforeAll(async () => {
      browser = await startBrowser()
    })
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
      expect(await textOf(page, '.card')).toContain('n1 sends80 kbit/s, 50 packets/s')
      expect(await textOf(page, '.card')).toContain('Lost, in transit2/s, 0 B')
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

    it('shows the moment of the selected event, and returns to the present when a link is cut', async () => {
      const lab = runningLab()
      await eventually(() => lab.timeline.extent.seconds).toBeGreaterThan(0)
      await lab.controls!.happen('kill c')
      const page = await visit(browser, { ...lab, opening: { selected: 0 } })
      await page.waitForSelector(spot('node c, runs'))
      await open(page, 'link a--b')
      await press(page, 'Cut a → b')
      await page.waitForSelector(spot('link a--b, cut from a'))
      expect(await page.$(spot('node c, dead'))).not.toBeNull()
    })

    it('shows failed modules on their nodes and in the plumbing, until a stopper is removed', async () => {
      const page = await visit(browser, runningLab('test/page/failing-lab.yaml', 'on purpose'))
      await page.waitForSelector(spot('node b, runs, module failed (wall on eth0)'))
      await open(page, 'node a, runs, module failed')
      await press(page, 'Show plumbing')
      await page.waitForSelector('.plumbing .alarm::-p-text(wall failed)')
      expect(await textOf(page, '.failures')).toMatch(
        /failing.mjs:5, so eth0 is open .*plumb failing\/a reload/,
      )
      await expectAccessible(page, '.plumbing')
      await page.select('[aria-label="Node"]', 'b')
      await open(page, 'module wall of eth0, failed, stopped')
      await press(page, 'Remove')
      await page.waitForSelector('.failures', { hidden: true })
    })

    // With PUTNEXT_FILM=FILE, it also films the page.
    it("follows the saves of a new module, and shows its drops and its mistake's line", async () => {
      const shell = new UserShell()
      await shell.run('module new hop')
      const page = await visit(browser, await shell.serve('view hop/lab.yaml'), { width: 1_000, height: 580 })
      const file = join(shell.cwd, 'hop/hop.mjs')
      const text = readFileSync(file, 'utf8').replace('EVERY = 0', 'EVERY = 3')
      const [path, film] = [process.env['PUTNEXT_FILM'], new Film()]
      const shows = async (selector: string, frames: number, ms = 500): Promise<void> => {
        await page.waitForSelector(selector)
        for (let i = 0; path !== undefined && i < frames; i++) {
          await delay(i === 0 ? 1_500 : 400)
          film.frames.push({ png: await page.screenshot(), ms })
        }
      }
      const save = (code: string) => Promise.all([page.waitForNavigation(), writeFile(file, code)])
      await shows('.counters ::-p-text(down)', 5)
      await save(text)
      await page.waitForSelector('.code.runs ::-p-text(const EVERY = 3)')
      await shows('.box.module .alarm::-p-text(drops)', 8)
      await expectAccessible(page, '.code, .plumbing')
      await save(text.replace('state.turn = 0', 'state.turn = zero'))
      await shows('.code.wrong .here::-p-text(zero)', 1, 3_000)
      expect(await textOf(page, '.code.wrong')).toMatch(
        /^client: [^/]* at hop\/hop.mjs:\d+, .*zero is not defined/,
      )
      await expectAccessible(page, '.code')
      if (path !== undefined) film.save(path)
    })
  },
)
