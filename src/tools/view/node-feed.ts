/** Follows one node in another process. */

import { cidrAddress } from '../../lab/topology/addressing.ts'
import type { ControlClient } from '../../node/control/client.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { unreadVerdict } from '../../stack/base/verdict-rules.ts'
import { refusePace } from './abilities.ts'
import type { Feed } from './feed.ts'
import { finding } from './feed.ts'
import { portControls } from './port-controls.ts'
import { followVerdict } from './verdict-follower.ts'
import { WatchFollower } from './watch-follower.ts'

const PLUMBING_MS = 1_000

/** The feed outlasts the node, and goes on when it starts again. @throws StackError if it does not answer */
export async function nodeFeed(client: ControlClient): Promise<Feed> {
  const { name, links, services } = await client.status()
  const addresses = links.flatMap(link => link.addresses.map(cidrAddress))
  const running = Object.entries(services).flatMap(([service, config]) => (config ? [service] : []))
  let follower: WatchFollower | null = null
  const poll = (): void => follower?.pollPlumbing()
  const verdict = (): Promise<Verdict> => client.verdict().catch(() => unreadVerdict(Date.now()))
  return {
    verdict,
    outline: {
      name,
      mode: 'node',
      nodes: [{ name, kind: 'stack', addresses, services: running }],
      links: links.map(link => ({
        name: link.name,
        kind: 'segment',
        impair: null,
        ends: [{ node: name, interfaces: [link.name] }],
      })),
    },
    origin: 'one node',
    controls: {
      ...portControls(() => client, poll),
      abilities: () => ({ actions: [], canPlumb: true, pace: null }),
      happen: async () => {
        throw new StackError('ERR_NOT_SUPPORTED', 'faults need a lab', { hint: 'show one: putnext view LAB' })
      },
      setPace: refusePace,
    },
    async run(this: Feed, sink, signal) {
      let isLost = false
      const show = (action: string): void => {
        isLost = action !== 'start'
        sink([{ type: 'fault', us: hostNowUs(), action, targets: [name], options: {} }])
      }
      follower = new WatchFollower(client, {
        take: sink,
        hasPackets: this.hasPackets,
        shouldRun: () => true,
        onConnected: () => void (isLost && show('start')),
        onLost: isOrderly => show(isOrderly ? 'stop' : 'kill'),
        onUnreachable: ({ message }) => sink(finding(message, true)),
      })
      const pollTimer = setInterval(poll, PLUMBING_MS)
      await Promise.all([follower.run(signal), followVerdict({ verdict }, sink, signal)]).finally(() =>
        clearInterval(pollTimer),
      )
    },
  }
}
