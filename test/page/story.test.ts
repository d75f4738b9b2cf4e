/**
 * The README's story, with the real command: cut the leader's link with the mouse, and find the packet that made a
 * node vote. With `PUTNEXT_FILM=FILE`, Chromium also films it.
 */

import { it, onTestFinished } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { Film } from '../pictures/film.mjs'
import { findBrowser, startBrowser, visit } from './browser.ts'
import { textsOf, UserShell } from './view-command.ts'

const FILM = process.env['PUTNEXT_FILM']

for (const name of ['chrome', 'firefox'] as const)
  it.skipIf(findBrowser(name) === null)(
    titleWithSkipReason(
      `page/story in ${name}: why the leader changed`,
      findBrowser(name) === null ? `no ${name}` : '',
    ),
    async () => {
      const browser = await startBrowser(name)
      onTestFinished(() => browser.close())
      const page = await visit(browser, await new UserShell().serve('view docs/examples/labs/leader.yaml'), {
        width: 1_180,
        height: 720,
      })
      const film = FILM !== undefined && name === 'chrome' ? new Film() : null
      const shoot = async (ms: number, count = 1): Promise<void> => {
        for (let i = 0; film !== null && i < count; i++)
          film.frames.push({ png: await page.screenshot(), ms })
      }
      if (film !== null)
        await page.emulateMediaFeatures([{ name: 'prefers-reduced-motion', value: 'no-preference' }])

      await page.waitForFunction('parseFloat(document.querySelector(".clock").textContent) > 4')
      await page.waitForSelector('[data-spot][aria-label*="node n1, runs, leader"]')
      await shoot(120, 8)
      await page.locator('[data-spot][aria-label*="n1--switch"]').click()
      await page.waitForSelector('.stage button[title="cut n1--switch"]')
      await shoot(1_100)
      await page.locator('.stage button[title="cut n1--switch"]').click()
      await shoot(120, 14)
      await textsOf(page, '.offer .question').toMatch(/Why did n[23] become the leader/)
      await shoot(900)

      await page.locator('.offer').click()
      await textsOf(page, '.causes').toContain('cut n1--switch')
      await shoot(2_500)
      await page.locator('.causes [data-kind="packet"] ::-p-text(vote request)').click()
      await textsOf(page, '.event[aria-selected="true"]').toContain('vote request')
      await page.waitForSelector('.why .details')
      await shoot(2_500)
      film?.save(FILM!)
    },
  )
