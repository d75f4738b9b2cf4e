/** Steps of a user on the map, and a lab to take them in. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Page } from 'puppeteer-core'
import { expect, onTestFinished } from 'vitest'
import { readLab } from '../../src/lab/index.ts'
import type { Shown } from '../../src/service/view/shown.ts'
import { Timeline } from '../../src/timeline/timeline.ts'
import { simFeed } from '../../src/view/sim-feed.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

/** Opens a card, by a part of its spot's name. */
export const open = (page: Page, name: string): Promise<void> => page.locator(spot(name)).click()
export const spot = (name: string): string => `[data-spot][aria-label*="${name}"]`
export const press = (page: Page, text: string): Promise<void> =>
  page.locator(`.stage button::-p-text(${text})`).click()
export const textOf = (page: Page, selector: string): Promise<unknown> =>
  page.evaluate(`document.querySelector('${selector}').textContent`)
export const focused = (page: Page): Promise<unknown> =>
  page.evaluate('document.activeElement.getAttribute("aria-label")')

export async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(`globalThis.axe ?? (() => {${AXE}})(), 0`)
  const found = await page.evaluate(
    'axe.run(".stage").then(({ violations }) => violations.flatMap(one => one.nodes.map(({ html }) => one.id + html)))',
  )
  expect(found).toEqual([])
}

/** Three nodes in a row, in virtual time. */
export function runningLab(): Shown {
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
