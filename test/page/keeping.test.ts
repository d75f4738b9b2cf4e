/** The page loses no capture, changes no stream from the past, and shows whole names. */
import type { Browser } from 'puppeteer-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'
import type { LocalControls } from '../../src/tools/view/local-controls.ts'
import type { PageSource } from '../../src/tools/view/service/page-source.ts'
import { eventually } from '../support/eventually.ts'
import { outlineOfNodes } from '../support/timeline-entries.ts'
import { expectAccessible, findBrowser, startBrowser, visit } from './browser.ts'
import { open, press, runningLab, spot } from './map-user.ts'
import { textsOf } from './view-command.ts'

const started = ({ controls }: PageSource): Promise<void> => (controls as LocalControls).attached

const reason = findBrowser('chrome') === null ? 'no Chromium' : ''

describe.skipIf(reason !== '')(titleWithSkipReason('page/keeping in Chromium', reason), () => {
  let browser: Browser
  beforeAll(async () => void (browser = await startBrowser()))
  afterAll(() => browser.close())

  it('keeps captures through another capture, a refused one and a new run of the lab', async () => {
    const lab = { ...runningLab(), opening: { plumbing: 'a' } }
    const page = await visit(browser, lab)
    await started(lab)
    await lab.controls!.happen('ping a b every=20ms')
    const capture = async (joint: string): Promise<void> => {
      await open(page, joint)
      await press(page, 'Capture here')
    }
    const awaitPackets = () => textsOf(page, '.capture').toMatch(/Capturing.*KiB/)
    await capture('joint of eth0 below ip')
    await awaitPackets()
    await press(page, 'Stop')
    await page.waitForSelector('.capture a')
    await page.waitForSelector(spot('module capture'), { hidden: true })
    await capture('joint of ip-udp')
    await textsOf(page, '.notices').toContain('capture is for links')
    await capture('joint of eth0 below ip')
    await awaitPackets()

    const reloaded = page.waitForNavigation()
    lab.timeline = new Timeline(lab.timeline.outline)
    await reloaded
    await textsOf(page, '.capture [role=status]').toMatch(
      /^(Captured [1-9]\d* packets on eth0 of a\. It is from before the lab changed\.\n?){2}$/,
    )
  })

  it('offers no change of the plumbing in the past', async () => {
    const lab = runningLab()
    await started(lab)
    await lab.controls!.plumb({
      op: 'insert',
      at: { node: 'a', stream: 'eth0', module: 'head' },
      module: 'null',
    })
    await eventually(() => JSON.stringify(lab.timeline.plumbing('a').now)).toContain('"label":"null"')
    await lab.controls!.happen('cut b--c')
    const { id } = lab.timeline.rows({ kinds: ['fault'] }).events.at(-1)!
    const page = await visit(browser, { ...lab, opening: { plumbing: 'a', selected: id } })
    await open(page, 'module null of eth0')
    await textsOf(page, '.card .actions button').toBe('Go to the present to change it')
    await expectAccessible(page)
    await press(page, 'Go to the present')
    await open(page, 'module null of eth0')
    await textsOf(page, '.card .actions button').toBe('Remove')
  })

  it('shows the longest names whole, and says that a recording loads or is incomplete', async () => {
    const names = ['frontend-eu-w-1', 'frontend-eu-w-2', 'frontend-eu-w-3', 'frontend-eu-w-4']
    const plain = outlineOfNodes(names.length)
    const nodes = plain.nodes.map((node, at) => ({ ...node, name: names[at]! }))
    const ends = names.map(node => ({ node, interfaces: ['eth0'] }))
    const links = [{ name: 'backbone-eu-w-1', kind: 'segment', impair: null, ends } as const]
    const timeline = new Timeline({ ...plain, nodes, links })
    timeline.add(names.map((node, us) => ({ type: 'mark', node, us, kind: 'service', text: 'starts' })))
    const load = { isLoading: true, share: 0.4, flaws: [] as string[] }
    const page = await visit(browser, {
      timeline,
      controls: null,
      origin: 'a test',
      load,
      opening: { presents: true },
    })
    await textsOf(page, '.tile .name').toBe(names.join('\n'))
    await page.waitForSelector('.head')
    const overflows = `[...document.querySelectorAll('.tile')].some(tile =>
        tile.querySelector('.name').getBoundingClientRect().right > tile.querySelector('.body').getBoundingClientRect().right)
      || [...document.querySelectorAll('.head')].some(head => head.scrollWidth > head.clientWidth)`
    expect(await page.evaluate(overflows)).toBe(false)
    await textsOf(page, '.state').toBe('loading')
    Object.assign(load, { isLoading: false, flaws: ['it was cut off'] })
    await textsOf(page, '.state').toBe('incomplete')
    await textsOf(page, '.notices').toContain('it was cut off')
  })
})
