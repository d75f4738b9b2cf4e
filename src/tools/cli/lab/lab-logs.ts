/** `lab logs`: prints or follows the log of a lab's node. */

import { existsSync, type FSWatcher, watch } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'
import { openLab } from '../../../lab/kinds/open-lab.ts'
import { knownLabs, LabDirectory } from '../../../lab/state/lab-directory.ts'
import { endedLabs, readEnd, retainedLogs } from '../../../lab/state/launcher-state.ts'
import { readLog } from '../../../lab/state/log-end.ts'
import { type LabTarget, resolveLabNode } from '../../../lab/state/targets.ts'
import { FABRIC } from '../../../lab/topology/topology.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import type { CommandRun, Invocation } from '../command.ts'

/** Finds the log that a lab on several machines has left. A bare name means a running lab's node, if there is one. */
function findSavedLog(
  word: string,
): { readonly path: string; readonly directory: LabDirectory; readonly name: string } | null {
  const name = word.slice(word.indexOf('/') + 1)
  const found = endedLabs(stateDirectory())
    .map(directory => ({ path: join(retainedLogs(directory), `${name}.log`), directory, name }))
    .filter(({ path, directory }) => [name, `${directory.lab}/${name}`].includes(word) && existsSync(path))
  const hasNode = (lab: string): boolean =>
    new LabDirectory(lab).readTopology()?.nodes.some(node => node.name === word) === true
  return found.length === 1 && !knownLabs().some(hasNode) ? found[0]! : null
}

export const labLogs: CommandRun = async invocation => {
  const word = invocation.args.required('NODE')
  const saved = findSavedLog(word)
  if (saved !== null) {
    invocation.out.warn(readEnd(saved.directory)?.text ?? `the lab ${saved.directory.lab} has ended`)
    return await printLog(saved.path, { lab: saved.directory.lab, name: saved.name }, invocation, false)
  }
  const [first, second] = word.split('/')
  // The cable process has a log too.
  const isCable = second === FABRIC && knownLabs().includes(first!)
  const { lab, name } = isCable ? { lab: first!, name: FABRIC } : resolveLabNode(word)
  const features = await invocation.host.features()
  const found = await (await openLab(features, lab)).log(name, invocation)
  return typeof found === 'number' ? found : await printLog(found, { lab, name }, invocation)
}

async function printLog(
  path: string,
  { lab, name }: LabTarget,
  { args, out, signal }: Invocation,
  mayGrow = true,
): Promise<undefined> {
  await using file = await open(path, 'r')
  const reader = new LogReader(file)
  const print = (line: string): void => out.record({ lab, node: name, line }, line)
  const lines = reader.newLines()
  const count = args.number('lines')
  for (const line of count === undefined ? lines : lines.slice(Math.max(0, lines.length - count))) print(line)
  let isFollowing = mayGrow && args.flag('follow')
  while (isFollowing) {
    // Ask before reading: a node writes its last lines just before `lab down` removes the log.
    isFollowing = !signal.aborted && existsSync(path)
    for (const line of reader.newLines()) print(line)
    if (isFollowing) await waitForChange(path, signal)
  }
  const last = reader.end()
  if (last !== '') print(last)
}

/** Reads a growing file line by line. The file may hold any bytes, and a read may end within a character. */
class LogReader {
  private readonly file: FileHandle
  private readonly decoder = new TextDecoder()
  /** Offset of the next read, in bytes. */
  private position = 0
  /** Text after the last line feed. */
  private partialLine = ''

  constructor(file: FileHandle) {
    this.file = file
  }

  newLines(): string[] {
    const { bytes, end, hasGap } = readLog(this.file.fd, this.position)
    this.position = end
    if (hasGap) this.partialLine = ''
    const aligned = hasGap ? bytes.subarray(bytes.indexOf('\n') + 1) : bytes
    const text = this.partialLine + this.decoder.decode(aligned, { stream: true })
    const lines = text.split('\n')
    this.partialLine = lines.pop()!
    return lines
  }

  /** @returns the last line if it has no line feed, or else an empty text */
  end(): string {
    return this.partialLine + this.decoder.decode()
  }
}

/** Waits until the file changes, half a second passes, or the user interrupts. */
function waitForChange(path: string, signal: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    const end = (): void => {
      clearTimeout(timer)
      watcher?.close()
      signal.removeEventListener('abort', end)
      resolve()
    }
    let watcher: FSWatcher | undefined
    try {
      watcher = watch(path, end).on('error', end)
    } catch {
      // The user's inotify instances are used up, so only the timer ends the wait.
    }
    const timer = setTimeout(end, 500)
    signal.addEventListener('abort', end, { once: true })
  })
}
