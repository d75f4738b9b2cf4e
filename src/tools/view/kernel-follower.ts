/**
 * Follows the kernels of a lab in namespaces, through the program in kernel-probe.ts. Only another process can enter the
 * user namespace of a lab without root, and there a flood of packets does not hold up the page.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { dirname, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { enterCommand } from '../../lab/netns/privileges.ts'
import type { RunningLab } from '../../lab/netns/running-lab.ts'
import type { EntrySink, TimelineEntry } from '../../node/watch/entries.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { finding } from './feed.ts'

/** Longest wait for the program's last entries, in ms. */
const END_MS = 10_000

/** Resolves when the signal has aborted and the program has ended. Its failure becomes a finding. */
export async function followKernels(
  lab: RunningLab,
  take: EntrySink,
  signal: AbortSignal,
  hasPackets: boolean,
): Promise<void> {
  try {
    await runProbe(lab, take, signal, hasPackets)
  } catch (error) {
    take(finding(`the lab's kernels cannot be watched: ${(error as Error).message}`, true))
  }
}

async function runProbe(
  lab: RunningLab,
  take: EntrySink,
  signal: AbortSignal,
  hasPackets: boolean,
): Promise<void> {
  const probe = [compiledFile('view/kernel-probe.js'), lab.name, resolve(dirname(lab.directory.path))]
  if (!hasPackets) probe.push('--no-packets')
  const [program, ...args] = [...enterCommand(lab.name, lab.summary().holder), process.execPath, ...probe]
  // Detached, so that Ctrl-C reaches only this process.
  const child = spawn(program!, args, { detached: true })
  const end = (): void => {
    child.stdin.destroy()
    setTimeout(() => child.kill('SIGKILL'), END_MS).unref()
  }
  signal.addEventListener('abort', end, { once: true })
  createInterface(child.stdout).on('line', line => {
    // The program may end in the middle of a line.
    if (line.endsWith('}]')) take(JSON.parse(line) as TimelineEntry[])
  })
  const [output, [code, by]] = await Promise.all([text(child.stderr), once(child, 'close')])
  if (!signal.aborted) throw new Error(output.trim() || `its program ended with ${by ?? code}`)
}
