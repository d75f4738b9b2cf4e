/** Starts a program in a node's namespace, with Linux's TCP. The calling process need not be in the lab's user namespace. */
import type { ChildProcess } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { accessSync, constants, fchmodSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { startFailure } from '../../../stack/host/guest/errors.ts'
import { standardPipe } from '../../../stack/host/guest/program.ts'
import { ERRNO } from '../../../stack/host/host-error.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { kernelAdvice } from '../../netns/exec.ts'
import { listensOn } from '../../netns/listeners.ts'
import { spawnProgram } from '../../netns/namespace-view.ts'
import { checkHolder, isInside, variablesInside } from '../../netns/privileges.ts'
import type { RunningLab } from '../../netns/running-lab.ts'
import { endProcesses, PROGRAM_VARIABLE, processesOfProgram, signalProcess } from '../../state/marks.ts'
import { enrolProgram } from '../../state/outside-programs.ts'
import type { LabNode } from '../../topology/topology.ts'
import type { LabProgramOptions } from './program-options.ts'
import type { LabExit, StartedProgram } from './started-program.ts'

const NO_SESSION = -1

/** The helper that enters the namespaces could report these mistakes only as an exit code. */
function checkStart({ name, host }: LabNode, program: string, { cwd, env }: LabProgramOptions): void {
  if (cwd !== undefined && (host?.workdir ?? host?.image) !== undefined)
    throw new StackError('ERR_NOT_SUPPORTED', `the lab file sets the folder of the programs of ${name}`, {
      hint: `leave out "cwd", or write: ['sh', '-c', 'cd FOLDER && ...']`,
    })
  if (host?.image !== undefined) return
  const folder = host?.workdir ?? cwd ?? '.'
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw startFailure('cwd', ERRNO.ENOENT, program, folder)
  const path = program.includes('/')
    ? resolve(folder, program)
    : findProgram([program], env?.['PATH'] ?? host?.env?.['PATH'])
  try {
    accessSync(path ?? '', constants.X_OK)
  } catch (error) {
    throw startFailure('exec', -(error as NodeJS.ErrnoException).errno!, program, folder)
  }
}

export async function startOnKernel(
  lab: RunningLab,
  node: LabNode,
  command: readonly string[],
  options: LabProgramOptions,
): Promise<StartedProgram> {
  checkStart(node, command[0]!, options)
  const holder = isInside() ? null : lab.summary().holder
  checkHolder(lab.name, holder)
  const id = randomUUID()
  const isContainer = node.host?.image !== undefined
  const inside = holder === null || isContainer ? {} : variablesInside(dirname(lab.directory.path))
  const pipes = [0, 1, 2].map(standardPipe)
  let child: ChildProcess
  try {
    // Another user may open them as /dev/stdout.
    for (const { far } of pipes) fchmodSync(far, 0o666)
    child = spawnProgram({ ...lab.context, ...(holder && { holder }) }, node, command, {
      stdio: pipes.map(({ far }) => far),
      detached: true,
      user: options.user?.toString(),
      env: { ...inside, ...options.env, [PROGRAM_VARIABLE]: id },
      ...(options.cwd !== undefined && { cwd: options.cwd }),
    })
    if (child.pid === undefined) await once(child, 'spawn')
  } catch (error) {
    for (const { near } of pipes) near.destroy()
    throw error
  } finally {
    for (const { far } of pipes) lab.site.shim.fdClose(far)
  }
  const pid = child.pid!
  const enrolled = enrolProgram(lab.directory, node.name, pid)
  child.once('exit', enrolled.leave)
  /** After the program's exit, its id may become that of an unrelated session. */
  const session = (): number => (child.exitCode === null && child.signalCode === null ? pid : NO_SESSION)
  return {
    pid,
    stdin: pipes[0]!.near,
    stdout: pipes[1]!.near,
    stderr: pipes[2]!.near,
    exited: new Promise<LabExit>(done =>
      child.once('exit', (exitCode, signal) => done({ exitCode, signal })),
    ),
    wasKilledByFault: enrolled.wasKilledByFault,
    advice: kernelAdvice(lab, node.name),
    kill(signal) {
      if (!isContainer) return void child.kill(signal)
      // Podman passes no signal on.
      for (const record of processesOfProgram(id, NO_SESSION)) signalProcess(record, signal)
    },
    listens: async port => listensOn(processesOfProgram(id, session()), port),
    settle: async () => {},
    finish: async () => {},
    async end() {
      const own = session()
      await endProcesses(() => processesOfProgram(id, own))
    },
  }
}
