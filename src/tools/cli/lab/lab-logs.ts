/** `lab logs`: prints or follows the log of a lab's node. */

import { existsSync, type FSWatcher, watch } from 'node:fs'
import { open } from 'node:fs/promises'
import { knownLabs, LabDirectory } from '../../../lab/state/lab-directory.ts'
import { type LabTarget, resolveLabNode } from '../../../lab/state/targets.ts'
import { isSpread } from '../../../lab/topology/placement.ts'
import { FABRIC } from '../../../lab/topology/topology.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { runOnMachineOf } from './on-machine.ts'

export const labLogs: CommandRun = async invocation => {
  const word = invocation.args.required('NODE')
  const [first, second] = word.split('/')
  // The cable process has a log too.
  const isCable = second === FABRIC && knownLabs().includes(first!)
  const { lab, name } = isCable ? { lab: first!, name: FABRIC } : resolveLabNode(word)
  if (isCable && isSpread(new LabDirectory(lab).readTopology()))
    throw new StackError('ERR_NOT_SUPPORTED', `each machine of ${lab} has its own log of the cable process`, {
      hint: `read it on a node's machine: putnext lab exec NODE -- putnext lab logs ${word}`,
    })
  const elsewhere = isCable ? null : await runOnMachineOf({ lab, name }, invocation)
  return elsewhere ?? (await printLog({ lab, name }, invocation))
}

async function printLog({ lab, name }: LabTarget, { args, out, signal }: Invocation): Promise<undefined> {
  const path = new LabDirectory(lab).log(name)
  if (!existsSync(path))
    throw new StackError('ERR_NOT_FOUND', `${lab}/${name} has printed nothing`, {
      hint: 'a kernel host prints only what its exec commands print; nodes in one process print where lab up runs',
    })
  const file = await open(path, 'r')
  try {
    let position = 0
    let torn = ''
    const readOn = async (): Promise<string[]> => {
      const text = torn + (await readFrom(file, position))
      position += Buffer.byteLength(text) - Buffer.byteLength(torn)
      const lines = text.split('\n')
      torn = lines.pop()!
      return lines
    }
    const print = (line: string): void => out.record({ lab, node: name, line }, line)
    const lines = await readOn()
    const count = args.number('lines')
    for (const line of count === undefined ? lines : lines.slice(Math.max(0, lines.length - count)))
      print(line)
    if (!args.flag('follow')) {
      if (torn !== '') print(torn)
      return
    }
    while (!signal.aborted && existsSync(path)) {
      for (const line of await readOn()) print(line)
      await changed(path, signal)
    }
  } finally {
    await file.close()
  }
}

async function readFrom(file: Awaited<ReturnType<typeof open>>, position: number): Promise<string> {
  const { size } = await file.stat()
  if (size <= position) return ''
  const bytes = new Uint8Array(size - position)
  const { bytesRead } = await file.read(bytes, 0, bytes.length, position)
  return new TextDecoder().decode(bytes.subarray(0, bytesRead))
}

/** Waits until the file changes, half a second passes, or the user interrupts. */
function changed(path: string, signal: AbortSignal): Promise<void> {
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
