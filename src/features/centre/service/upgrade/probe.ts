/**
 * Calls the URL that an upgrade names, for the nodes of its newest batch. The core judges the counts. Each node of the
 * batch is probed up to four times a second, through the kernel's sockets if the centre listens on them. Failures are
 * ignored until the first success, for at most 10 s.
 */
import { isIP } from 'node:net'
import { webCall } from '../../../../node/services/http1/client.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import type { CentreContext } from '../server/parts.ts'
import { type PackageUser, type UpgradeProbeCounts, WARM_UP_MS } from './upgrade.ts'

const CONCURRENCY_MAX = 16

const urlFor = (probe: string, name: string, address: string): URL | null =>
  URL.parse(
    probe.replaceAll('{node}', name).replaceAll('{address}', isIP(address) === 6 ? `[${address}]` : address),
  )

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function checkProbe({ host }: CentreContext, probe: string): void {
  const url = urlFor(probe, 'node', '127.0.0.1')
  const schemes = trustOf(host.runtime) === null ? ['http:'] : ['http:', 'https:']
  if (url !== null && schemes.includes(url.protocol) && url.username + url.password === '') return
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `the probe must be an ${schemes.join(' or ')} URL without a user`,
    {
      hint: 'as in http://{address}:8080/health; for https, the centre needs a certificate',
    },
  )
}

export class UpgradeProbe {
  readonly results = new Map<
    string,
    UpgradeProbeCounts & { readonly incarnation: number; readonly sinceMs: number }
  >()
  private readonly context: CentreContext
  private isCalling = false

  constructor(context: CentreContext) {
    this.context = context
  }

  /** Starts calls for the nodes that have had the fewest, unless the last ones still run. */
  async call(probe: string, nodes: readonly PackageUser[], nowMs: number): Promise<void> {
    const { results } = this
    for (const { name, life: incarnation } of nodes)
      if (results.get(name)?.incarnation !== incarnation)
        results.set(name, { incarnation, sinceMs: nowMs, calls: 0, errors: 0, failure: '' })
    if (this.isCalling) return
    this.isCalling = true
    const due = nodes
      .map(({ name }) => [name, results.get(name)!] as const)
      .sort(([, a], [, b]) => a.calls - b.calls)
    const calls = due.slice(0, CONCURRENCY_MAX).map(async ([name, result]) => {
      const failure = await this.probeNode(probe, name).catch((error: Error) => error.message)
      if (failure !== null && result.calls === 0 && nowMs - result.sinceMs < WARM_UP_MS) return
      result.calls++
      if (failure !== null) [result.errors, result.failure] = [result.errors + 1, failure]
    })
    await Promise.all(calls)
    this.isCalling = false
  }

  private async probeNode(probe: string, name: string): Promise<string | null> {
    const { nodes, signal, outside } = this.context
    const host = await outside()
    const address = nodes.get(name)?.report.address ?? ''
    if (probe.includes('{address}') && isIP(address) === 0) return 'the node has reported no address'
    const trust = trustOf(host.runtime)
    const { status } = await webCall(host, urlFor(probe, name, address)!, { signal, ...(trust && { trust }) })
    return status < 400 ? null : `status ${status}`
  }
}
