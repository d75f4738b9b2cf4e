/** Steps of a user on the map, and a lab to take them in. */
import type { Page } from 'puppeteer-core'
import { expect, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { readLab } from '../../src/entry/lab.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'
import type { PageSource } from '../../src/tools/view/service/page-source.ts'
import { simFeed } from '../../src/tools/view/sim-feed.ts'

/** Opens a card, by a part of its spot's name. */
export const open = (page: Page, name: string): Promise<void> => page.locator(spot(name)).click()
export const spot = (name: string): string => `[data-spot][aria-label*="${name}"]`
export const press = (page: Page, text: string): Promise<void> =>
  page.locator(`.stage button::-p-text(${text})`).click()
export const textOf = (page: Page, selector: string): Promise<unknown> =>
  page.evaluate(`document.querySelector('${selector}').textContent`)
export const focused = (page: Page): Promise<unknown> =>
  page.evaluate('document.activeElement.getAttribute("aria-label")')

/** A lab in virtual time; by default three nodes in a row. @param error - with which its run must end */
export function runningLab(file = 'test/page/map-lab.yaml', error?: string): PageSource {
  const feed = simFeed(FEATURES, readLab(file))
  const timeline = new Timeline(feed.outline)
  const stop = new AbortController()
  const ended = feed.run(entries => timeline.add(entries), stop.signal)
  onTestFinished(() => {
    stop.abort()
    return error === undefined ? ended : expect(ended).rejects.toThrow(error)
  })
  return { timeline, controls: feed.controls, origin: feed.origin }
}
