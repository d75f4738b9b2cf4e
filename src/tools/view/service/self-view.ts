/** A node as its own page shows it, for `services.view`. */

import { expectedKinds } from '../../../node/base/expected-deviations.ts'
import type { NodeConfig } from '../../../node/config/config.ts'
import { configuredServices } from '../../../node/config/services.ts'
import { currentAddresses } from '../../../node/network/live-addresses.ts'
import type { Network } from '../../../node/network/network.ts'
import type { PlumbedNode } from '../../../node/plumbing/change-stream.ts'
import type { Outline } from '../../../node/watch/entries.ts'
import { hostNowUs } from '../../../node/watch/host-clock.ts'
import { NodeWatch, type WatchedNode } from '../../../node/watch/node-watch.ts'
import { VerdictFindings } from '../../../node/watch/verdict-findings.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Verdict } from '../../../stack/base/verdict.ts'
import { verdictBetween } from '../../../stack/base/verdict-span.ts'
import { Timeline } from '../../timeline/timeline.ts'
import { captureOn, plumbOn } from './page-plumbing.ts'
import type { SelfView, SelfViewOptions } from './page-source.ts'

const REPORT_MS = 50
const VERDICT_MS = 1_000
/** Most events that are kept. A page may stay open for weeks, and they take the memory of a node that has other work. */
const EVENTS_MAX = 100_000

export type SelfViewedNode = WatchedNode &
  PlumbedNode & { readonly config: NodeConfig; readonly network: Network; verdict?(): Verdict }

function outlineOf(node: SelfViewedNode): Outline {
  const { name, config } = node
  const services = configuredServices(node.features, config.services).map(service => service.name)
  return {
    name,
    mode: 'node',
    nodes: [
      {
        name,
        kind: config.kind === 'switch' ? 'switch' : 'stack',
        addresses: currentAddresses(node),
        services,
      },
    ],
    links: [...node.links.keys()].map(link => ({
      name: link,
      kind: 'segment' as const,
      impair: null,
      ends: [{ node: name, interfaces: [link] }],
    })),
  }
}

/** Shows the deviations from now on. */
function watchVerdict(node: SelfViewedNode, timeline: Timeline): NodeJS.Timeout {
  const findings = new VerdictFindings({ measures: 'nothing', expect: expectedKinds() })
  const read = (): Verdict => node.verdict?.() ?? node.runtime.deviations.read()
  const before = read()
  const poll = (): void => {
    const update = findings.newFindings(verdictBetween(before, read()))
    timeline.add(update.map(one => ({ type: 'finding', us: hostNowUs(), ...one })))
  }
  return setInterval(poll, VERDICT_MS).unref()
}

/** Watches the node until `close`. */
export function viewSelf(node: SelfViewedNode, { port, mayPlumb }: SelfViewOptions): SelfView {
  const timeline = new Timeline(outlineOf(node), EVENTS_MAX)
  const verdicts = watchVerdict(node, timeline)
  const watch = new NodeWatch(node, {
    nowUs: hostNowUs,
    sink: entries => timeline.add(entries),
    hiddenPort: port,
  })
  const timer = setInterval(() => watch.report(), REPORT_MS).unref()
  const refuse = (): never => {
    throw new StackError('ERR_NOT_SUPPORTED', 'a node shows only itself', {
      hint: 'for faults, use putnext view LAB',
    })
  }
  const plumbed = (): PlumbedNode => {
    if (mayPlumb) return node
    throw new StackError('ERR_ACCESS', 'this page only looks', { hint: 'give services.view {plumb: true}' })
  }
  return {
    timeline,
    origin: 'the node itself',
    controls: {
      abilities: () => ({ actions: [], canPlumb: mayPlumb, pace: null }),
      happen: refuse,
      setPace: refuse,
      lookAtPlumbing: () => watch.reportPlumbing(),
      plumb: async change => await plumbOn(plumbed(), change),
      capture: (at, signal) => captureOn(plumbed(), at, signal),
    },
    close: () => {
      clearInterval(timer)
      clearInterval(verdicts)
      watch.close()
    },
  }
}
