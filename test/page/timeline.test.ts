/** The timeline and the panel of causes, as a person uses them. */

import type { Browser, Page } from 'puppeteer-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { MarkEntry, PacketEntry, TimelineEntry } from '../../src/node/watch/entries.ts'
import { BEFORE_WATCH, type Mark } from '../../src/stack/base/mark.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'
import type { LabControls, PageSource } from '../../src/tools/view/service/page-source.ts'
import { eventually as polled } from '../support/eventually.ts'
import { expectAccessible, expectPicture, findBrowser, startBrowser, visit } from './browser.ts'

const HOSTILE = '<img src=x onerror=document.title=1>'

const mark = (
  ms: number,
  node: number,
  kind: Mark['kind'],
  text: string,
  more: Partial<Mark> = {},
): MarkEntry => ({
  ...{ type: 'mark', us: ms * 1_000, node: `n${node}`, kind, text, ...more },
})

/** A datagram as its sender sees it, and as its receiver does. */
function datagram(ms: number, from: number, to: number): [PacketEntry, PacketEntry] {
  const head = Buffer.from('4500002000000000401100000a0000000a0000000fa00fa0000c000000000000', 'hex')
  head.writeUInt16BE(ms, 4)
  head[15] = from
  head[19] = to
  const packet = { type: 'packet', link: 'lan', bytes: head.length, head: head.toString('base64') } as const
  return [
    { ...packet, us: ms * 1_000, node: `n${from}`, isSent: true },
    { ...packet, us: (ms + 1) * 1_000, node: `n${to}`, isSent: false },
  ]
}

/** n1 leads and is cut off; n2 misses it, and is elected. */
const ELECTION: readonly TimelineEntry[] = [
  mark(0, 1, 'election', 'leads in term 1', { role: ['store', 'leader'] }),
  ...datagram(100, 1, 2),
  { type: 'fault', us: 200_000, action: 'cut', targets: ['lan'], options: { from: 'n1' } },
  datagram(300, 1, 2)[0],
  mark(900, 2, 'election', 'asks for votes', { name: 'asks', misses: '10.0.0.1' }),
  ...datagram(901, 2, 3),
  mark(903, 3, 'vote', 'votes for 10.0.0.2', { name: 'votes', because: ['asks'] }),
  mark(904, 1, 'lease', `grants ${HOSTILE}`, { key: HOSTILE }),
  ...datagram(905, 3, 2),
  mark(907, 2, 'election', 'leads in term 2', { because: ['votes'], role: ['store', 'leader'] }),
  { type: 'gap', us: 3_000_000, node: 'n3', count: 12 },
]

function shownOf(entries: readonly TimelineEntry[], nodeCount = 3): PageSource {
  const names = Array.from({ length: nodeCount }, (_, at) => `n${at + 1}`)
  const timeline = new Timeline({
    ...{ name: 'test', mode: 'sim' },
    nodes: names.map((name, at) => ({ name, kind: 'stack', addresses: [`10.0.0.${at + 1}`], services: [] })),
    links: [
      { name: 'lan', kind: 'segment', ends: names.map(node => ({ node, interfaces: [] })), impair: null },
    ],
  })
  timeline.add(entries)
  return { timeline, controls: null, origin: 'test' }
}

const jobs = (first: number, count: number): MarkEntry[] =>
  Array.from({ length: count }, (_, at) => mark(first + at, 50, 'job', `job ${first + at}`))

const SELECTED = '.event[aria-selected="true"]'

/** Waits for the texts or attributes of all elements that match. */
const eventually = (page: Page, selector: string, attribute?: string) =>
  polled(() =>
    page.$$eval(
      selector,
      (all, name) => all.map(one => (name ? one.getAttribute(name) : one.textContent)),
      attribute,
    ),
  )

/** Waits until an event can be seen, and returns the middle of its card. */
async function seen(page: Page, text: string): Promise<{ x: number; y: number }> {
  const found = await page.waitForFunction(`(() => {
    const card = [...document.querySelectorAll('.event')].find(one => one.textContent === ${JSON.stringify(text)})
    const box = card?.getBoundingClientRect()
    const [x, y] = box ? [box.x + box.width / 2, box.y + box.height / 2] : [0, 0]
    return card?.contains(document.elementFromPoint(x, y)) && { x, y }
  })()`)
  return (await found.jsonValue()) as { x: number; y: number }
}

async function press(page: Page, selector: string): Promise<void> {
  await (await page.waitForSelector(selector))!.click()
}

describe.skipIf(findBrowser('chrome') === null)(
  titleWithSkipReason('page/timeline in Chromium', findBrowser('chrome') === null ? 'no Chromium' : ''),
  () => {
    let browser: Browser
    beforeAll(async () => void (browser = await startBrowser()))
    afterAll(() => browser.close())

    it('leads from a new leader to the packet that made a node vote, and back', async () => {
      const page = await visit(browser, shownOf(ELECTION))
      await eventually(page, '.offer .question').toEqual(['Why did n2 become the leader?'])
      await eventually(page, '.event[data-kind="packet"]').toEqual([])
      await press(page, '.offer')
      await eventually(page, '.causes [data-kind="fault"] .words').toEqual([
        expect.stringContaining('cut lan'),
      ])
      await press(page, '.causes ::-p-text(votes for n2)')
      await eventually(page, SELECTED).toEqual(['votes for n2'])
      await eventually(page, '.event[data-relation="after"]').toContain('leads in term 2')
      await eventually(page, '.event[data-relation="beside"]').toContain(`grants ${HOSTILE}`)
      await eventually(page, '.why .subject .words').toEqual(['votes for n2'])
      // With a size of its own, the picture does not change with the rest of the page.
      const style = `document.querySelector('.timeline').style`
      await page.evaluate(
        `${style}.cssText = 'position: fixed; top: 0; right: 0; margin: 0; width: 640px; height: 400px'`,
      )
      await page.mouse.move(0, 0)
      await expectPicture(page, 'timeline', '.timeline')

      await press(page, '.causes [data-kind="packet"]')
      await eventually(page, SELECTED, 'aria-label').toEqual([
        expect.stringMatching(/^n3, 0.902 s, packet: from n2/),
      ])
      await eventually(page, '.causes .likely .words').toContain('asks for votes')
      // The packet's arrow stands for the request, so only the vote has a plain one.
      await eventually(page, '.arrows .shaft:not(.chosen)', 'd').toEqual([expect.stringMatching(/^M[^M]+$/)])
      await press(page, '.why summary')
      await page.waitForSelector('.why .details', { visible: true })
      await press(page, '#why-back')
      await eventually(page, SELECTED).toEqual(['votes for n2'])

      await expectAccessible(page)
    })

    it('steps, scrubs and plays from the keyboard, with the clock following', async () => {
      const page = await visit(browser, shownOf(ELECTION))
      await (await page.waitForSelector('[name="key"]'))!.focus()
      await page.waitForSelector('.event')
      await page.keyboard.press('Tab')
      await eventually(page, ':focus', 'role').toEqual(['listbox'])
      for (const key of ['Home', 'ArrowDown', 'ArrowDown', 'ArrowDown'] as const)
        await page.keyboard.press(key)
      await eventually(page, SELECTED).toEqual(['votes for n2'])
      await eventually(page, '.clock').toEqual(['0.903 s'])
      await eventually(page, ':focus', 'aria-activedescendant').toEqual([
        await page.$eval(SELECTED, ({ id }) => id),
      ])
      await eventually(page, '.event', 'aria-label').toContain(
        'n2, 0.900 s, election: asks for votes, before the selected event',
      )
      await page.keyboard.down('Shift')
      await page.keyboard.press('ArrowDown')
      await page.keyboard.up('Shift')
      await eventually(page, SELECTED).toEqual(['leads in term 2'])

      const { x, y, height } = (await (await page.$('.scrubber input'))!.boundingBox())!
      await page.mouse.click(x + 2, y + height / 2)
      await eventually(page, SELECTED).toEqual(['leads in term 1'])
      await page.keyboard.press('Space')
      await eventually(page, SELECTED).toEqual([])
      await eventually(page, '.clock').toEqual(['3.000 s'])
    })

    it('filters by kind, connection, node and key, explains an empty result, and keeps text as text', async () => {
      const page = await visit(browser, shownOf(ELECTION))
      await press(page, '.kinds [data-kind="packet"]')
      await press(page, '.event[data-kind="packet"][data-tone="bad"]')
      await eventually(page, SELECTED).toEqual([expect.stringMatching(/^lost to n2/)])
      await press(page, '.why .only')
      await eventually(page, '.event[data-kind="packet"]').toHaveLength(3)
      await press(page, '#live')
      await press(page, '#clear-filters')

      await page.select('.narrowing select', 'n3')
      await eventually(page, '.timeline .head b').toEqual(['n3'])
      await page.type('[name="key"]', '<img')
      await eventually(page, '.timeline .empty p').toEqual([
        'There are no events on n3 with “<img” in their key.',
      ])
      await press(page, '[aria-label="Remove n3 from the filter"]')
      await press(page, '.event[data-kind="lease"]')
      await eventually(page, '.why .only code').toEqual([HOSTILE])
      await eventually(page, SELECTED).toEqual([`grants ${HOSTILE}`])
      expect(await page.$('img')).toBeNull()
    })

    it('does not offer a leader whose election it has not seen', async () => {
      const earlier = mark(5_000, 3, 'election', `leads${BEFORE_WATCH}`, { role: ['store', 'leader'] })
      const page = await visit(browser, shownOf([...ELECTION, earlier]))
      await eventually(page, '.offer .question').toHaveLength(1)
      expect(await page.$eval('.offer .question', one => one.textContent)).toBe(
        'Why did n2 become the leader?',
      )
    })

    it('offers the latest leader also after hundreds of vain requests for votes', async () => {
      const requests = Array.from({ length: 250 }, (_, at) =>
        mark(4_000 + at, 1, 'election', 'asks for votes'),
      )
      const page = await visit(browser, shownOf([...ELECTION, ...requests]))
      await eventually(page, '.offer .question').toEqual(['Why did n2 become the leader?'])
    })

    it('draws only the lines of many lanes that are in view, with their lanes and the ends of arrows that cross them', async () => {
      const [sent, received] = datagram(0, 20, 50)
      const lanes = Array.from({ length: 10 }, (_, at) => mark(0, at + 1, 'job', 'begins'))
      const shown = shownOf([sent, ...lanes, ...jobs(1, 80), { ...received, us: 90_000 }], 50)
      const page = await visit(browser, { ...shown, opening: { filter: { kinds: ['job', 'packet'] } } })
      const drawn = (text: string) => eventually(page, `.event[title="${text}"]`)
      await drawn('job 80').toHaveLength(1)
      await drawn('job 30').toHaveLength(0)
      await eventually(page, '.timeline .head b').toEqual(['n20', 'n50'])
      await page.$eval('.lanes', lanes => lanes.scrollTo(0, 500))
      await drawn('job 30').toHaveLength(1)
      await drawn('job 80').toHaveLength(0)
      await eventually(page, '.event[data-kind="packet"]').toHaveLength(2)
    })

    it.each([8, 100])('fits %i lanes on a projector', async count => {
      const begins = Array.from({ length: count }, (_, at) => mark(0, at + 1, 'job', 'begins'))
      const shown = { ...shownOf(begins, count), opening: { presents: true } }
      const page = await visit(browser, shown, { width: 1_024, height: 768 })
      await eventually(page, '.event').toHaveLength(count)
      expect(await page.$eval('.lanes', lanes => lanes.scrollWidth - lanes.clientWidth)).toBe(0)
    })

    it('shows packets at once in a lab that has nothing else', async () => {
      const page = await visit(browser, shownOf(datagram(1, 1, 2)), { width: 380 })
      await eventually(page, '.event', 'data-kind').toEqual(['packet', 'packet'])
      await eventually(page, '.arrows .shaft:not(.chosen)', 'd').toEqual([expect.stringMatching(/^M[^M]+$/)])
    })

    it('follows a live lab, holds still under the pointer, and scrolls through the whole history', async () => {
      const abilities: LabControls['abilities'] = () => ({ actions: [], canPlumb: false, pace: null })
      const shown = { ...shownOf(jobs(0, 300), 50), controls: { abilities } as LabControls }
      const page = await visit(browser, shown)
      await seen(page, 'job 299')
      await eventually(page, '.timeline .head b').toEqual(['n50'])
      shown.timeline.add(jobs(300, 30))
      const place = await seen(page, 'job 329')

      await page.mouse.move(place.x, place.y)
      await page.waitForSelector('.legend.held')
      for (const first of [330, 340]) {
        shown.timeline.add(jobs(first, 10))
        await eventually(page, '.clock').toEqual([`0.${first + 9} s`])
      }
      await page.mouse.click(place.x, place.y)
      await eventually(page, SELECTED).toEqual(['job 329'])
      expect(await seen(page, 'job 329')).toEqual(place)

      for (const [deltaY, text] of [
        [-5_000, 'job 0'],
        [5_000, 'job 349'],
      ] as const) {
        const turnWheel = async (): Promise<boolean> => {
          await page.mouse.wheel({ deltaY })
          return (await page.$(`.event[title="${text}"]`)) !== null
        }
        await polled(turnWheel).toBe(true)
      }
      await press(page, '#live')
      shown.timeline.add(jobs(350, 30))
      await seen(page, 'job 379')

      shown.timeline.add(Array.from({ length: 20 }, (_, at) => mark(400, at + 1, 'job', `job of n${at + 1}`)))
      await eventually(page, '.timeline .head b').toHaveLength(21)
      await press(page, '.event[title="job of n7"]')
      await eventually(page, '.caption.chosen').toEqual([expect.stringMatching(/0\.400 +n7 job of n7$/)])
    })
  },
)
