/** Shows a feed on the page until Ctrl-C. `view`, `sim replay --view` and `course start` end here. */
import { once } from 'node:events'
import type { Outline } from '../../../node/watch/entries.ts'
import { Timeline } from '../../timeline/timeline.ts'
import type { Feed } from '../../view/feed.ts'
import { openPage } from '../../view/page-node.ts'
import type { PageSource } from '../../view/service/page-source.ts'
import type { Invocation } from '../command.ts'
import { EXIT_DONE } from '../exit-codes.ts'
import { openBrowser } from './open-browser.ts'

type PageExtras = Pick<PageSource, 'opening' | 'lesson'>

/** Serves the page first, and runs the feed then. The command needs `PAGE_OPTIONS`. */
export function showFeed(invocation: Invocation, feed: Feed, more: PageExtras = {}): Promise<number> {
  const { args, out, signal } = invocation
  const timeline = new Timeline(feed.outline)
  const opening = { ...more.opening, ...(args.flag('present') && { presents: true }) }
  let hasEnded = false
  const source = {
    timeline,
    origin: feed.origin,
    ...more,
    opening,
    get controls() {
      return hasEnded ? null : feed.controls
    },
    get code() {
      return feed.code
    },
    get load() {
      const isLive = feed.controls !== null || feed.code !== undefined
      return isLive ? undefined : { isLoading: !hasEnded, flaws: [], ...feed.read }
    },
  }
  const run = async (): Promise<void> => {
    const begin = (outline: Outline): void => {
      source.timeline = new Timeline(outline)
    }
    await feed.run(entries => source.timeline.add(entries), signal, begin)
    if ((source.controls !== null || source.code !== undefined) && !signal.aborted)
      out.note(`${feed.outline.name} has ended; the web UI shows what happened, until Ctrl-C`)
    hasEnded = true
  }
  return showPage(invocation, source, run, feed.started)
}

/**
 * Serves the page until Ctrl-C.
 * @param meanwhile - work that begins once the page answers
 * @param started - delays the page's address, which users and scripts take as the sign that the lab is up
 */
export async function showPage(
  { args, out, signal, host }: Invocation,
  source: PageSource,
  meanwhile: () => Promise<void> = async () => {},
  started?: Promise<void>,
): Promise<number> {
  await out.beginDaemon()
  signal.throwIfAborted()
  const endpoint = {
    address: args.string('address'),
    port: args.number('port'),
    needsTicket: args.flag('ticket'),
  }
  const page = await openPage(source, endpoint)
  const closed = new AbortController()
  try {
    const work = meanwhile()
    if (started) await out.waitFor('starting the lab', Promise.race([started, work]))
    out.record({ url: page.url }, `${source.timeline.outline.name} is at ${page.url} until Ctrl-C`)
    if (!args.flag('no-open')) openBrowser(host, page.url, closed.signal)
    await work
    if (!signal.aborted) await once(signal, 'abort')
    return EXIT_DONE
  } finally {
    closed.abort()
    await page.close()
  }
}
