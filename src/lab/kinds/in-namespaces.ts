/** A lab in this machine's network namespaces, which are root's or lie in a user namespace. */

import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import { loadShim } from '../../stack/host/shim.ts'
import { rulesOf } from '../file/events/actions.ts'
import type { FaultState } from '../file/events/differences.ts'
import type { Reached } from '../inspect/all-pairs.ts'
import { unreportedHealthProblems } from '../inspect/health-problems.ts'
import type { LabStatus } from '../inspect/status.ts'
import { completeLog } from '../netns/node-log.ts'
import { runInLab } from '../netns/privileges.ts'
import { RunningLab } from '../netns/running-lab.ts'
import { explainIfDiskFull } from '../state/disk-full.ts'
import { isAlive } from '../state/marks.ts'
import { isHere } from '../topology/placement.ts'
import { FABRIC } from '../topology/topology.ts'
import { type LabCaller, type LabFault, LabHandle, type LabProblem, type LabVisit } from './lab-handle.ts'

export class LabInNamespaces extends LabHandle {
  namespaces(): RunningLab {
    return new RunningLab(this.features, this.name, loadShim(), dirname(this.directory.path))
  }

  async status(_caller: LabCaller): Promise<LabStatus | LabProblem> {
    const status = await (await import('../inspect/status.ts')).labStatus(this.namespaces())
    const { holder } = this.summary()
    if (holder === null || isAlive(holder)) return status
    const problem = `process ${holder.pid}, which held its user namespace, has ended; "putnext lab prune" removes the lab`
    return { ...status, problem }
  }

  async verdict(): Promise<Verdict> {
    const status = await (await import('../inspect/status.ts')).labStatus(this.namespaces())
    return uniteVerdicts([status.verdict!, { deviations: unreportedHealthProblems(status, Date.now()) }])
  }

  async enter({ out, signal }: LabCaller, _visit?: LabVisit): Promise<number | null> {
    const rerun = runInLab(this.name, signal)
    if (rerun !== null) out.handOver()
    return await rerun
  }

  async ping(sample: number | null, { signal }: LabCaller): Promise<Reached[]> {
    return await (await import('../inspect/all-pairs.ts')).pingAllPairs(this.namespaces(), signal, [], sample)
  }

  async apply({ event }: LabFault, { signal }: LabCaller): Promise<[FaultState, FaultState]> {
    const { applyEvent, faultState } = await import('../netns/apply-event.ts')
    const lab = this.namespaces()
    const before = faultState(lab)
    await applyEvent(lab, event, signal).catch(error => {
      throw explainIfDiskFull(dirname(this.directory.path), error)
    })
    return [before, faultState(lab)]
  }

  async log(node: string): Promise<string> {
    const path = this.directory.log(node)
    completeLog(this.directory, this.summary(), node)
    if (existsSync(path)) return path
    throw new StackError('ERR_NOT_FOUND', `${this.name}/${node} has printed nothing`, {
      hint: 'a kernel host prints only what its exec commands print',
    })
  }
}

/** A lab on several machines, as a command on one of these machines sees it. */
export class LabShare extends LabInNamespaces {
  override status(caller: LabCaller): Promise<LabStatus | LabProblem> {
    caller.out.note(`${this.name} also has nodes on other machines`)
    return super.status(caller)
  }

  override async enter(caller: LabCaller, { node }: LabVisit = {}): Promise<number | null> {
    if (node !== undefined) this.checkHere(node)
    return await super.enter(caller)
  }

  override ping(sample: number | null, caller: LabCaller): Promise<Reached[]> {
    caller.out.warn(`only the nodes of ${this.name} on this machine send pings`)
    return super.ping(sample, caller)
  }

  override async apply(fault: LabFault, caller: LabCaller): Promise<[FaultState, FaultState]> {
    const { event } = fault
    if (
      rulesOf(this.features, event.action).targets[0] !== 'node' ||
      !isHere(this.topology, event.targets[0]!)
    )
      throw notHere(`this fault concerns other machines of the lab ${this.name}`)
    return await super.apply(fault, caller)
  }

  override async log(node: string): Promise<string> {
    if (node !== FABRIC) this.checkHere(node)
    return await super.log(node)
  }

  override async end(): Promise<never> {
    throw notHere(`the lab ${this.name} also has other machines`)
  }

  private checkHere(node: string): void {
    if (!isHere(this.topology, node)) throw notHere(`${node} is on another machine of the lab ${this.name}`)
  }
}

const notHere = (message: string): StackError =>
  new StackError('ERR_NOT_SUPPORTED', message, { hint: 'run this command where the lab was started' })
