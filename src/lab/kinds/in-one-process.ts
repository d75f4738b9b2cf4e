/** A lab whose nodes all run in one process, in real time or as a paced simulation. */
import { existsSync } from 'node:fs'
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import type { FaultState } from '../file/events/differences.ts'
import { queryInprocVerdict, queryLab } from '../inproc/lab-client.ts'
import { pingAllPairs, type Reached } from '../inspect/all-pairs.ts'
import { inprocStatus, type LabStatus } from '../inspect/status.ts'
import type { PlayedLab } from '../play/play.ts'
import { capabilitiesOf } from '../topology/mode.ts'
import type { LabEvent, LabNode } from '../topology/topology.ts'
import { type LabCaller, type LabFault, LabHandle, type LabProblem, type NodeRemedy } from './lab-handle.ts'

export class LabInOneProcess extends LabHandle {
  namespaces(): null {
    return null
  }

  async status(): Promise<LabStatus | LabProblem> {
    const { name } = this
    if (this.condition() === 'damaged')
      return {
        problem: `its process ${this.summary().owner?.pid} has died, and the shell that ran "lab up" has the signal or exit code; "putnext lab down ${name}" removes its files`,
      }
    return await inprocStatus(this.directory, this.topology).catch((error: StackError) => {
      if (error.code !== 'ERR_TIMED_OUT') throw error
      return {
        problem: `does not answer: its process is paused, at a breakpoint, or in an endless loop of a module, whose line it then prints; Ctrl-C there or "putnext lab down ${name}" ends it`,
      }
    })
  }

  verdict(): Promise<Verdict> {
    return queryInprocVerdict(this.directory)
  }

  async enter(): Promise<null> {
    return null
  }

  async ping(sample: number | null, { signal }: LabCaller): Promise<Reached[]> {
    const { topology, directory } = this
    // If the process does not answer, say so instead of reporting that all pings were lost.
    await queryLab(directory, undefined, { signal })
    return await pingAllPairs({ topology, directory, site: null }, signal, [], sample)
  }

  override async accepts(event: LabEvent): Promise<boolean> {
    return capabilitiesOf(this.topology).hasVirtualTime || (await super.accepts(event))
  }

  async apply({ text }: LabFault, { signal }: LabCaller): Promise<[FaultState, FaultState]> {
    const before = await queryLab(this.directory, undefined, { signal })
    return [before.state, (await queryLab(this.directory, text, { signal })).state]
  }

  protected override played(): PlayedLab {
    throw new StackError('ERR_NOT_SUPPORTED', 'only the program that started a lab in one process can play', {
      hint: "use fault(), or start the lab with the mode 'netns'",
    })
  }

  override async remedyFor({ name }: LabNode): Promise<NodeRemedy | null> {
    const { ended, pause } = (await queryLab(this.directory)).state.nodes
    return ended?.includes(name) ? 'start' : pause?.includes(name) ? 'continue' : null
  }

  async log(node: string): Promise<string> {
    const path = this.directory.log(node)
    if (existsSync(path)) return path
    throw new StackError('ERR_NOT_FOUND', `${this.name}/${node} has logged nothing`)
  }
}
