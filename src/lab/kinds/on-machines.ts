/** A lab on several machines, as a command sees it where `lab up --on` ran. */
import type { Readable } from 'node:stream'
import { isatty } from 'node:tty'
import { StackError } from '../../stack/base/errors.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { unreadVerdict } from '../../stack/base/verdict-rules.ts'
import { tryShim } from '../../stack/host/shim.ts'
import type { FaultState } from '../file/events/differences.ts'
import type { Reached } from '../inspect/all-pairs.ts'
import { askMachine } from '../inspect/machine-request.ts'
import { applyToMachines, multiMachinePing, multiMachineStatus } from '../inspect/multi-machine.ts'
import type { LabStatus } from '../inspect/status.ts'
import { runOnMachine } from '../machines/client.ts'
import { removeLab } from '../netns/remove.ts'
import { onOtherMachines } from '../netns/running-lab.ts'
import { machineOf } from '../topology/placement.ts'
import { FABRIC } from '../topology/topology.ts'
import {
  type EndedLab,
  type LabCaller,
  type LabFault,
  LabHandle,
  type LabProblem,
  type LabVisit,
  type RecorderOf,
} from './lab-handle.ts'

/** Starts a shell in a new terminal with script(1). Arguments: the terminal's type, rows and columns. */
const SHELL_IN_TERMINAL = `command -v script >/dev/null || {
  echo 'putnext: a shell with a terminal needs "script" of util-linux on this machine; give a command after --' >&2
  exit 1
}
export TERM="$0" PUTNEXT_SHELL="\${SHELL:-/bin/sh}" SHELL=/bin/sh
exec script -qec "stty rows $1 cols $2; "'SHELL=$PUTNEXT_SHELL exec "$PUTNEXT_SHELL"' /dev/null`

export class LabOnMachines extends LabHandle {
  /** {@link enter} never lets a node's command go on here. */
  namespaces(): never {
    throw onOtherMachines(this.name)
  }

  async status(): Promise<LabStatus | LabProblem> {
    if (this.condition() === 'damaged')
      return { problem: 'its launcher has ended, so its machines cannot be asked' }
    return await multiMachineStatus(this.directory, this.topology)
  }

  async verdict(): Promise<Verdict> {
    return (await multiMachineStatus(this.directory, this.topology)).verdict ?? unreadVerdict(Date.now())
  }

  async enter(caller: LabCaller, { node, input }: LabVisit = {}): Promise<number | null> {
    if (node === undefined) return null
    if (input === 'shell' && isatty(0)) return await this.shellInTerminal(node, caller)
    return await this.runAt(node, process.argv.slice(2), caller, input !== undefined)
  }

  ping(sample: number | null, { signal }: LabCaller): Promise<Reached[]> {
    return multiMachinePing(this.directory, this.topology, signal, sample)
  }

  apply({ event }: LabFault, { signal }: LabCaller): Promise<[FaultState, FaultState]> {
    return applyToMachines(this.features, this.directory, this.topology, event, signal)
  }

  async log(node: string, caller: LabCaller): Promise<number> {
    if (node !== FABRIC) return await this.runAt(node, process.argv.slice(2), caller, false)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `each machine of ${this.name} has its own log of the cable process`,
      { hint: `read it on a node's machine: putnext lab exec NODE -- putnext lab logs ${this.name}/${node}` },
    )
  }

  override async kernelTap(node: string): Promise<RecorderOf> {
    return options => (sink, signal, onStart) => {
      let hasStarted = false
      const write = (bytes: Buffer, done: (error?: Error | null) => void): void => {
        // The file's header comes as soon as the capture runs.
        if (!hasStarted) onStart()
        hasStarted = true
        sink.write(bytes, done)
      }
      const request = { kind: 'capture', node, options } as const
      return askMachine(this.directory, machineOf(this.topology, node), request, signal, { write })
    }
  }

  /** `removeLab` ends the launcher, and gives it the time that its engine needs. */
  override async end(_caller: LabCaller, report: (text: string) => void): Promise<EndedLab> {
    const machines = this.topology.machines!.names
    const removal = await removeLab(this.features, this.directory, tryShim(), report)
    return { removal: { ...removal, machines }, text: counted(machines.length, 'machine') }
  }

  /** Only bytes reach another machine, so its shell gets a terminal there, and this terminal passes all keys on. */
  private async shellInTerminal(node: string, caller: LabCaller): Promise<number> {
    const { rows = 0, columns = 0 } = process.stdout
    const terminal = [caller.host.env['TERM'] ?? 'dumb', String(rows), String(columns)]
    const exec = ['lab', 'exec', ...(caller.out.json ? ['--json'] : []), `${this.name}/${node}`, '--']
    process.stdin.setRawMode(true)
    try {
      return await this.runAt(node, [...exec, '/bin/sh', '-c', SHELL_IN_TERMINAL, ...terminal], caller, true)
    } finally {
      process.stdin.setRawMode(false)
    }
  }

  /** Runs `putnext ARGV...` on the node's machine. @returns its exit code */
  private async runAt(
    node: string,
    argv: readonly string[],
    { out, host, signal }: LabCaller,
    hasInput: boolean,
  ): Promise<number> {
    const exitCode = await runOnMachine(this.directory, machineOf(this.topology, node), argv, {
      stdin: hasInput ? (host.stdin as Readable) : undefined,
      stdout: host.stdout,
      stderr: host.stderr,
      signal,
    })
    out.handOver()
    return exitCode
  }
}
