/** `ping` on a kernel host of a lab, which has no control port. */

import { setMaxListeners } from 'node:events'
import { hostsOf } from '../../../lab/file/hosts.ts'
import { openLab } from '../../../lab/kinds/open-lab.ts'
import { hostEcho } from '../../../lab/netns/exec.ts'
import type { RunningLab } from '../../../lab/netns/running-lab.ts'
import type { KernelHostName } from '../../../node/base/find-node.ts'
import { checkPing, pingSeries } from '../../../node/control/ping-statistics.ts'
import type { EchoResult } from '../../../node/network/network.ts'
import { formerHostHintIn } from '../../../stack/base/address/former-names.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Invocation } from '../command.ts'

export class KernelHostTarget {
  private readonly lab: RunningLab
  private readonly name: string

  constructor(lab: RunningLab, name: string) {
    this.lab = lab
    this.name = name
  }

  /** @returns an exit code if the command had to run again, on the host's machine or in the lab's user namespace */
  static async open(host: KernelHostName, invocation: Invocation): Promise<KernelHostTarget | number> {
    const features = await invocation.host.features()
    const lab = await openLab(features, host.lab, host.state)
    const exitCode = await lab.enter(invocation, { node: host.name })
    return exitCode ?? new KernelHostTarget(lab.requireNamespaces(), host.name)
  }

  /** @returns the first address of the lab's name `word`, or else `word` */
  addressOf(word: string): string {
    const hosts = hostsOf(this.lab.topology)
    if (Object.hasOwn(hosts, word)) return hosts[word]![0]!
    const hint = formerHostHintIn(hosts, word)
    if (hint !== undefined) throw new StackError('ERR_NOT_FOUND', `there is no host ${word}`, { hint })
    return word
  }

  async ping(asked: object, signal: AbortSignal, report: (result: EchoResult) => void): Promise<void> {
    const { lab, name } = this
    const { stopped, paused } = lab.summary()
    if (stopped.has(name) || paused.has(name))
      throw new StackError('ERR_NOT_FOUND', `the node ${name} of ${lab.name} does not run`, {
        hint: `use: putnext lab fault ${stopped.has(name) ? 'start' : 'continue'} ${lab.name}/${name}`,
      })
    // Ends the processes that still wait for late replies.
    const ended = new AbortController()
    const ends = AbortSignal.any([signal, ended.signal])
    setMaxListeners(0, ends)
    await pingSeries({ ping: hostEcho(lab, name) }, await checkPing(asked), ends, line => {
      if (line.kind !== 'summary') report(line)
    }).finally(() => ended.abort())
  }
}
