import { describe, expect, it } from 'vitest'
import { readLab } from '../lab/index.ts'
import { Timeline } from '../timeline/timeline.ts'
import { fastSimFeed } from './sim-feed.ts'

describe('view/why-leader', () => {
  it('explains the new leader of dying-leader.yaml, with the packets of Raft by name', async () => {
    const feed = fastSimFeed(readLab('docs/examples/labs/dying-leader.yaml'), 6)
    const timeline = new Timeline(feed.outline)
    await feed.run(entries => timeline.add(entries), new AbortController().signal)
    const leads = timeline
      .rows({ kinds: ['election'] })
      .events.find(({ text }) => text === 'leads in term 2')!
    const { summary, causes } = timeline.why(leads.id)!
    expect(summary).toMatch(
      /^n2 leads in term 2\. The reason: n2 had no message from n1 for .* s, after "kill n1"\.$/,
    )
    expect(causes.filter(({ isProved }) => !isProved)).toEqual([])
    expect(causes.filter(({ event }) => event.kind === 'packet').map(({ event }) => event.text)).toEqual([
      'from n3: Raft: vote granted in term 2',
      'from n2: Raft: vote request for term 2',
      'from n3: Raft: pre-vote granted',
      'from n2: Raft: pre-vote request for term 2',
      'from n1: Raft: heartbeat in term 1',
    ])
  })
})
