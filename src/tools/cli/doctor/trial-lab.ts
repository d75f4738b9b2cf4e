/** Starts, enters and removes a tiny lab with the commands that a user types, so that `doctor` cannot disagree with them. */

import { spawnSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { findAccess } from '../../../lab/netns/privileges.ts'
import { redirectFrames } from '../../../lab/netns/redirects.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { LinkControl } from '../../../stack/host/netlink/links.ts'
import { compiledFile } from '../../../stack/host/package-path.ts'
import { loadShim, type Shim } from '../../../stack/host/shim.ts'
import {
  OFFLOAD_CSUM,
  OFFLOAD_TSO4,
  OFFLOAD_TSO6,
  OFFLOAD_USO4,
  OFFLOAD_USO6,
  openTun,
} from '../../../stack/host/tun.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_NOT_PERMITTED } from '../exit-codes.ts'

interface DeviceFeatures {
  readonly offloads: readonly string[]
  readonly multiQueue: boolean
}

export type ProbeResult =
  | ({ readonly kind: 'opened'; readonly mode: 'root' | 'user namespace' } & DeviceFeatures)
  | {
      readonly kind: 'refused'
      readonly reason: string
      readonly remedy: string
      readonly lacksPrivilege: boolean
    }

/** Longest time of one command, in ms. */
const COMMAND_MS = 120_000
const PROBE_DEVICE = 'doctor0'

/** The name is short, because the length of a socket's path is limited. */
export const trialDirectory = (): LabDirectory => new LabDirectory(`dr-${process.pid.toString(36)}`)

/** @returns the command's result @throws StackError with the command's own message and hint */
function putnext(...words: string[]): unknown {
  // Detached, the commands outlast a Ctrl-C, so the lab is always removed.
  const options = { encoding: 'utf8', timeout: COMMAND_MS, detached: true } as const
  const { status, stdout, stderr, error } = spawnSync(
    process.execPath,
    [compiledFile('cli/main.js'), ...words],
    options,
  )
  const reply = lastJson(stdout ?? '')
  if (status === 0) return reply.result
  const output = error?.message ?? (stderr.trim() || `"${words.slice(0, 2).join(' ')}" has failed`)
  const { message = output, hint } = reply.error ?? {}
  throw new StackError(
    status === EXIT_NOT_PERMITTED ? 'ERR_PERMISSION' : 'ERR_HOST',
    message,
    hint ? { hint } : {},
  )
}

function lastJson(text: string): { result?: unknown; error?: { message?: string; hint?: string } } {
  try {
    return JSON.parse(text.trim().split('\n').at(-1)!)
  } catch {
    return {}
  }
}

function runLab(): DeviceFeatures {
  const directory = trialDirectory()
  const { lab } = directory
  directory.prepare()
  const file = `${directory.path}.yaml`
  writeFileSync(
    file,
    `version: 1\nname: ${lab}\nnodes: { stack: {}, host: { kind: linux } }\nlinks: [stack -- host]\n`,
  )
  try {
    putnext('lab', 'up', file, '--json')
    const probe = [process.execPath, compiledFile('cli/main.js'), 'doctor-probe', '--json']
    return putnext('lab', 'exec', `${lab}/host`, '--', ...probe) as DeviceFeatures
  } finally {
    rmSync(file, { force: true })
    if (directory.exists) putnext('lab', 'down', lab, '--json')
  }
}

export function tryLab(): ProbeResult {
  try {
    const { mode } = findAccess('start a lab in namespaces', ['tun'])
    return { kind: 'opened', mode: mode === 'direct' ? 'root' : 'user namespace', ...runLab() }
  } catch (error) {
    const { code, message, hint = '' } = error as StackError
    return { kind: 'refused', reason: message, remedy: hint, lacksPrivilege: code === 'ERR_PERMISSION' }
  }
}

const OFFLOAD_NAMES: readonly (readonly [number, string])[] = [
  [OFFLOAD_CSUM, 'csum'],
  [OFFLOAD_TSO4, 'tso4'],
  [OFFLOAD_TSO6, 'tso6'],
  [OFFLOAD_USO4, 'uso4'],
  [OFFLOAD_USO6, 'uso6'],
]

export const doctorProbe: CommandRun = async ({ out }) => {
  const shim = loadShim()
  const device = openTun(shim, { name: PROBE_DEVICE })
  const control = new LinkControl(shim)
  try {
    redirectFrames(control, PROBE_DEVICE, 'lo')
  } catch (error) {
    // For `requireRedirects`, which ignores all other failures.
    out.report({ canRedirect: false })
    throw error
  } finally {
    control.close()
    shim.fdClose(device.fd)
  }
  const offloads = OFFLOAD_NAMES.filter(([bit]) => (device.offloads & bit) !== 0).map(([, name]) => name)
  out.report({ offloads, multiQueue: opensTwoQueues(shim) }, offloads.join(' '))
}

function opensTwoQueues(shim: Shim): boolean {
  const fds: number[] = []
  try {
    while (fds.length < 2) fds.push(openTun(shim, { name: `${PROBE_DEVICE}q`, multiQueue: true }).fd)
    return true
  } catch {
    return false
  } finally {
    for (const fd of fds) shim.fdClose(fd)
  }
}
