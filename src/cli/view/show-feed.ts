/** Shows a feed on the page until Ctrl-C. `view`, `sim replay --view` and `course start` end here. */
import type { Shown } from '../../service/view/shown.ts'
import { Timeline } from '../../timeline/timeline.ts'
import type { Feed } from '../../view/feed.ts'
import { openPage } from '../../view/page-node.ts'
import type { Invocation } from '../command.ts'

export async function showFeed(
  { args, out, signal }: Invocation,
  feed: Feed,
  more: Pick<Shown, 'opening' | 'lesson'> = {},
): Promise<undefined> {
  const timeline = new Timeline(feed.outline)
  const { controls, origin } = feed
  const page = await openPage({ timeline, controls, origin, ...more }, { port: args.number('port') })
  try {
    out.record({ url: page.url }, `${feed.outline.name} is at ${page.url}; Ctrl-C ends it`)
    await feed.run(entries => timeline.add(entries), signal)
  } finally {
    await page.close()
  }
}
