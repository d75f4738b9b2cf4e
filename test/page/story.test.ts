/**
 * The README's story, with the real command: cut the leader's link with the mouse, and find the packet that made a
 * node vote. With `PUTNEXT_FILM=FILE`, Chromium also films it.
 */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Page } from 'puppeteer-core'
import { expect, it, onTestFinished } from 'vitest'
import { titled } from '../../src/stack/host/testing/requirements.ts'
import { Film } from '../pictures/film.mjs'
import { findBrowser, startBrowser, visit } from './browser.ts'

const FILM = process.env['PUTNEXT_FILM']

/** @returns the URL that the command prints */
async function view(lab: string): Promise<string> {
  const state = mkdtempSync(join(tmpdir(), 'putnext-story-'))
  const child = spawn(process.execPath, ['dist/cli/main.js', 'view', lab, '--no-open'], {
    env: { ...process.env, PUTNEXT_STATE_DIR: state },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(child, 'exit')
  onTestFinished(async () => {
    child.kill('SIGINT')
    await ended
    rmSync(state, { recursive: true, force: true })
  })
  for await (const line of createInterface(child.stdout)) {
    const [url] = /http:[\w/.:]+/.exec(line) ?? []
    if (url !== undefined) return url
  }
  throw new Error('the command printed no URL')
}

const textsOf = (page: Page, selector: string) =>
  expect.poll(() => page.$$eval(selector, all => all.map(one => one.textContent).join('\n')), {
    timeout: 120_000,
  })

for (const name of ['chrome', 'firefox'] as const)
  it.skipIf(findBrowser(name) === null)(
    titled(`page/story in ${name}: why the leader changed`, findBrowser(name) === null ? `no ${name}` : ''),
    async () => {
      const browser = await startBrowser(name)
      onTestFinished(() => browser.close())
      const page = await visit(browser, await view('docs/examples/labs/leader.yaml'), {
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
