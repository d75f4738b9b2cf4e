/** Labels as Chromium sets them, and the links and bulk transfers of a lab with two sites. */
import { readdirSync } from 'node:fs'
import type { Browser, Page } from 'puppeteer-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { readLab } from '../../src/entry/lab.ts'
import { outlineOf } from '../../src/lab/inspect/outline.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { overlaps } from '../../src/tools/map/geometry.ts'
import { LabelledMap } from '../../src/tools/page/map/labelled.ts'
import { drawLab } from '../../src/tools/view/drawing.ts'
import { eventually } from '../support/eventually.ts'
import { expectAccessible, findBrowser, startBrowser, visit } from './browser.ts'
import { open, press, runningLab, spot, textOf } from './map-user.ts'

const WAN = 'test/page/wan-lab.yaml'
/** switch.yaml cannot be read without the packages that its user installs. */
const EXAMPLES = readdirSync('docs/examples/labs', { recursive: true, encoding: 'utf8' }).flatMap(name =>
  name.endsWith('.yaml') && name !== 'switch.yaml' ? `docs/examples/labs/${name}` : [],
)
const LABS = [WAN, ...EXAMPLES].map(file => readLab(file))

/** The elements that cover another one, or leave their drawing. */
const misplaced = (page: Page, selector: string): Promise<unknown> =>
  page.evaluate(`[...document.querySelectorAll('${selector}')]
    .map(one => [one.getBoundingClientRect(), one.ownerSVGElement.getBoundingClientRect(), one.outerHTML])
    .filter(([a, svg], _, all) =>
      a.left < svg.left || a.right > svg.right || a.top < svg.top || a.bottom > svg.bottom ||
      all.some(([b]) => a !== b && a.left + 1 < b.right && b.left + 1 < a.right && a.top + 1 < b.bottom && b.top + 1 < a.bottom))
    .map(one => one[2])`)

it('keeps the labels and nodes of all examples apart on the map', () => {
  for (const lab of LABS) {
    const { labels, positions, tile, segment } = new LabelledMap(outlineOf(lab), 1.3).layout
    const boxes = [
      ...labels.values(),
      ...[...positions].map(([id, at]) => ({ ...at, ...(id.startsWith('node') ? tile : segment) })),
    ]
    expect(
      boxes.filter(a => boxes.some(b => a !== b && overlaps(a, b))),
      lab.name,
    ).toEqual([])
  }
})

const lack = findBrowser('chrome') === null ? 'no Chromium' : ''

describe.skipIf(lack !== '')(titleWithSkipReason('labels and transfers in Chromium', lack), () => {
  let browser: Browser
  beforeAll(async () => {
    browser = await startBrowser()
  })
  afterAll(() => browser.close())

  it('draws all examples so that no text covers another, and no label a node', async () => {
    const page = await browser.newPage()
    await page.setContent(LABS.map(drawLab).join(''))
    expect(await textOf(page, 'svg')).toMatch(/mobile.*ra → rate 1mbit.*rb → trace mobile\.trace/)
    expect(await misplaced(page, 'text')).toEqual([])
    expect(await misplaced(page, 'rect[x], g[text-anchor] text')).toEqual([])
  })

  it('shows all settings of a link, keeps them through its card, and opens and closes a transfer', async () => {
    const lab = runningLab(WAN)
    const transfers = () =>
      lab.timeline
        .rows({ opened: [], nodes: ['pc'], around: 0 })
        .events.filter(one => one.transfer?.retransmissions)
    await eventually(transfers).toHaveLength(2)
    await lab.controls!.setPace(0)
    const { id } = transfers()[0]!
    const page = await visit(browser, { ...lab, opening: { selected: id } })
    const row = `#event-${id}.across[aria-selected=true]`
    await page.locator(`${row} mark`).click()
    await page.waitForSelector(`#event-${id}[aria-selected=true]:not(.across)`)
    await page.locator('.transfer ::-p-text(Next retransmission)').click()
    await page.waitForSelector('.event[aria-selected=true][title*=again]')
    await expectAccessible(page)
    await page.locator('.transfer ::-p-text(Close)').click()
    expect(await (await page.waitForSelector(row))!.isIntersectingViewport()).toBe(true)
    await page.keyboard.press('Enter')
    await page.waitForSelector(row, { hidden: true })

    const settings = () => lab.timeline.moment().links['mobile']!.impair
    const ofFile = settings()
    await open(page, 'link mobile')
    await press(page, 'Lose 20')
    await page.waitForSelector('.card', { hidden: true })
    for (const text of [
      'main',
      'loss 2%',
      'loss 20%',
      'trace mobile.trace',
      'queue fq_codel',
      'ra → rate 1mbit',
    ])
      await page.waitForSelector(`.label ::-p-text("${text}")`)
    expect(settings()).toEqual({ ...ofFile, loss: '20%' })
    expect(await misplaced(page, '.map .label text, .map .body, .map .sign')).toEqual([])
    await open(page, 'link mobile')
    await press(page, 'As in the file')
    await page.waitForSelector(spot('loss 20%'), { hidden: true })
    expect(settings()).toEqual(ofFile)
  })
})
