/** `putnext doctor`: checks each prerequisite of a node and suggests a fix for any that is missing. */

import { accessSync, closeSync, constants } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import { declaredServices } from '../../../node/config/services.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { openGuest } from '../../../stack/host/guest/guest.ts'
import { NamespacesDeniedError, tunCause } from '../../../stack/host/namespace-failure.ts'
import { loadOptionalPackage } from '../../../stack/host/optional-package.ts'
import {
  explainTunNode,
  findProgram,
  type Privileges,
  readPrivileges,
  TUN_PATH,
  type TunNodeState,
} from '../../../stack/host/privilege.ts'
import { buildHint, loadShim, ShimNotFound } from '../../../stack/host/shim.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_DONE, EXIT_FAILED, EXIT_NOT_PERMITTED } from '../exit-codes.ts'
import type { Output } from '../output.ts'
import { wrap } from '../text-layout.ts'
import { toolHooks } from '../tool-hooks.ts'
import { guestDifferences } from './guest-differences.ts'
import { type ProbeResult, trialDirectory, tryLab } from './trial-lab.ts'

/** `privilege` and `missing` prevent nodes from running on devices. `optional` is informational. */
export type CheckState = 'ok' | 'missing' | 'privilege' | 'optional'

export interface DoctorCheck {
  readonly name: string
  readonly state: CheckState
  readonly detail: string
  /** How to fix it; '' if nothing has to be done. */
  readonly remedy: string
}

const ok = (name: string, detail: string): DoctorCheck => ({ name, state: 'ok', detail, remedy: '' })

const NODE_VERSION_MIN = 26

export const doctor: CommandRun = async invocation => {
  const { out } = invocation
  const privileges = readPrivileges()
  const shim = shimCheck(privileges)
  const probe: ProbeResult =
    shim.state === 'ok' || process.platform !== 'linux'
      ? tryLab()
      : {
          kind: 'refused',
          reason: 'not tried, because the native addon does not load',
          remedy: '',
          lacksPrivilege: true,
        }
  const refusal = await tryExec()
  const exec = execCheck(refusal)
  // A signal that came during the trials is handled in the next turn of the event loop.
  await nextTurn()
  invocation.signal.throwIfAborted()
  const state = stateCheck()
  const features = await invocation.host.features()
  const checks = [
    nodeCheck(process.versions.node),
    shim,
    compilerCheck(privileges, shim.state === 'ok'),
    tunNodeCheck(privileges),
    capabilityCheck(privileges, probe),
    userNamespaceCheck(privileges, refusal instanceof NamespacesDeniedError),
    labCheck(probe),
    deviceCheck(probe),
    offloadCheck(probe),
    multiQueueCheck(probe),
    exec,
    state,
    ok(
      'services',
      declaredServices(features)
        .map(([name]) => name)
        .join(', '),
    ),
    ...toolChecks(),
  ]
  const code = verdict(checks)
  const can = {
    netns: probe.kind === 'opened',
    inproc: state.state === 'ok' && process.platform !== 'win32',
    exec: exec.state === 'ok',
  }
  const execDifferences = can.exec ? guestDifferences(privileges) : []
  const more = await Promise.all(toolHooks(features).flatMap(feature => feature.doctor?.(invocation) ?? []))
  out.report(Object.assign({ checks, can, execDifferences }, ...more.map(({ fields }) => fields)), () => {
    const width = Math.max(...checks.map(check => labelOf(check).length))
    const lines = checks.flatMap(check => checkLines(check, width, out))
    if (can.exec) lines.push('', 'A program under exec differs from a program on this host in these ways:')
    lines.push(...execDifferences.map(text => wrap(text, out.columns, '  - ')))
    return [
      ...lines,
      '',
      wrap(summary(code, can.inproc), out.columns),
      ...more.flatMap(feature => feature.lines),
    ].join('\n')
  })
  return code
}

const MARKS = { ok: 'ok', missing: 'missing', privilege: 'missing', optional: 'optional' } as const
const COLORS = { ok: 'green', missing: 'red', privilege: 'red', optional: 'yellow' } as const

const MARK_WIDTH = 8

/** The names of checks are values of `--json`, so they stay. The text uses these clearer ones. */
const LABELS: Readonly<Record<string, string>> = {
  node: 'Node.js',
  'native shim': 'native addon',
  services: 'built-in services',
  'package cap': 'npm package cap',
}
const labelOf = ({ name }: DoctorCheck): string => LABELS[name] ?? name

function checkLines(check: DoctorCheck, width: number, out: Output): string[] {
  const { state, detail, remedy } = check
  const mark = MARKS[state].padEnd(MARK_WIDTH)
  const head = `${mark}  ${labelOf(check).padEnd(width)}  `
  // Colour is added after wrapping, since its escape codes take no room.
  const line = out.style(COLORS[state], mark) + wrap(detail, out.columns, head).slice(MARK_WIDTH)
  return remedy === '' ? [line] : [line, wrap(remedy, out.columns, '-> '.padStart(head.length + 3))]
}

function summary(code: number, hasInproc: boolean): string {
  if (code === EXIT_DONE)
    return 'This machine can run nodes with TUN devices, and labs in network namespaces.'
  return (
    (hasInproc
      ? 'This machine can run labs in one process ("putnext lab up --mode inproc"). '
      : 'This machine can run simulated labs ("putnext lab up --mode sim"). ') +
    'To use TUN devices and network namespaces, fix the lines marked "missing".'
  )
}

/** The exit code for what was found. */
export function verdict(checks: readonly DoctorCheck[]): number {
  if (checks.some(({ state }) => state === 'missing')) return EXIT_FAILED
  return checks.some(({ state }) => state === 'privilege') ? EXIT_NOT_PERMITTED : EXIT_DONE
}

export function nodeCheck(version: string): DoctorCheck {
  if (Number.parseInt(version, 10) >= NODE_VERSION_MIN) return ok('node', version)
  return {
    name: 'node',
    state: 'missing',
    detail: version,
    remedy: `install Node ${NODE_VERSION_MIN} or newer`,
  }
}

/** @param root - the package's directory, ending in a slash */
export function shimCheck({ compiler }: Pick<Privileges, 'compiler'>, root?: string): DoctorCheck {
  try {
    loadShim(root)
    return ok('native shim', 'loads')
  } catch (error) {
    const name = 'native shim'
    if (!(error instanceof StackError)) return { name, state: 'missing', detail: String(error), remedy: '' }
    const detail = error instanceof ShimNotFound ? ShimNotFound.REASON : error.message
    if (error.code === 'ERR_PERMISSION') return { name, state: 'privilege', detail, remedy: error.hint ?? '' }
    const { hint = '' } = error
    const remedy = compiler === null && hint === buildHint(root) ? `install a C compiler, then ${hint}` : hint
    return { name, state: 'missing', detail, remedy }
  }
}

function compilerCheck({ compiler }: Privileges, built: boolean): DoctorCheck {
  if (compiler !== null) return ok('C compiler', compiler)
  const detail = built
    ? 'not installed, and not needed: the native addon is already built'
    : 'not installed; needed to build the native addon'
  const remedy = built ? '' : 'install gcc or clang (Debian: apt-get install gcc)'
  return { name: 'C compiler', state: 'optional', detail, remedy }
}

/** TUN states that more privileges would fix. In the other failure states the device is missing. */
const TUN_PRIVILEGES: readonly TunNodeState[] = ['denied', 'barred', 'restricted']

export function tunNodeCheck({ tun }: Pick<Privileges, 'tun'>): DoctorCheck {
  if (process.platform !== 'linux')
    return { name: TUN_PATH, state: 'missing', detail: 'only Linux has it', remedy: '' }
  const cause = tunCause('lab', tun)
  if (cause === null) return ok(TUN_PATH, explainTunNode(tun).detail)
  const [detail, remedy] = cause
  const state = TUN_PRIVILEGES.includes(tun.state) ? 'privilege' : 'missing'
  return { name: TUN_PATH, state, detail, remedy }
}

export function capabilityCheck(
  { capabilities, uid }: Pick<Privileges, 'capabilities' | 'uid'>,
  probe: ProbeResult,
): DoctorCheck {
  const name = 'CAP_NET_ADMIN'
  if (capabilities.includes(name))
    return ok(name, uid === 0 ? 'available as root' : `available as user ${uid}`)
  const detail = `user ${uid} does not have this capability`
  if (probe.kind === 'opened')
    return { name, state: 'optional', detail: `${detail}, so labs use a user namespace`, remedy: '' }
  return { name, state: 'optional', detail, remedy: '' }
}

/** The settings may forbid user namespaces while a profile allows them to this program, so only the attempt counts. */
function userNamespaceCheck(
  { userNamespacesBlockedBy: bar, inUserNamespace, capabilities }: Privileges,
  isBlocked: boolean,
): DoctorCheck {
  const name = 'user namespaces'
  const blocked = bar === '' ? 'blocked' : `blocked by ${bar}`
  if (process.platform !== 'linux')
    return { name, state: 'optional', detail: 'only Linux has them', remedy: '' }
  if (isBlocked)
    return { name, state: 'optional', detail: blocked, remedy: 'see the lines "lab" and "exec" below' }
  if (inUserNamespace) return ok(name, 'this process runs in a user namespace')
  if (bar === '') return ok(name, 'allowed')
  if (!capabilities.includes('CAP_SYS_ADMIN')) return ok(name, `allowed to this Node, although ${bar}`)
  return {
    name,
    state: 'optional',
    detail: `${blocked} for other users`,
    remedy: 'run "putnext doctor" as such a user',
  }
}

function labCheck(probe: ProbeResult): DoctorCheck {
  if (probe.kind === 'opened') return ok('lab', 'a test lab started in network namespaces, and was removed')
  const { reason, remedy, lacksPrivilege } = probe
  return { name: 'lab', state: lacksPrivilege ? 'privilege' : 'missing', detail: reason, remedy }
}

/** Makes the namespaces and the device as `putnext exec` does. */
async function tryExec(): Promise<StackError | null> {
  try {
    const guest = openGuest()
    closeSync(guest.descriptor)
    await guest.close()
    return null
  } catch (error) {
    return error as StackError
  }
}

const execCheck = (refusal: StackError | null): DoctorCheck =>
  refusal === null
    ? ok('exec', '"putnext exec" can give a program a private network')
    : { name: 'exec', state: 'optional', detail: refusal.message, remedy: refusal.hint ?? '' }

export function deviceCheck(probe: ProbeResult): DoctorCheck {
  if (probe.kind === 'opened')
    return ok(
      'TUN device',
      `a test device opened ${probe.mode === 'root' ? 'as root' : 'in a user namespace'}`,
    )
  return {
    name: 'TUN device',
    state: 'optional',
    detail: 'not tried, because the test lab did not start',
    remedy: '',
  }
}

function offloadCheck(probe: ProbeResult): DoctorCheck {
  const name = 'offload'
  if (probe.kind === 'refused')
    return { name, state: 'optional', detail: 'unknown, because no test device could be opened', remedy: '' }
  if (probe.offloads.length > 0) return ok(name, probe.offloads.join(', '))
  return {
    name,
    state: 'optional',
    detail: 'not supported, so the device passes packets one at a time',
    remedy: 'upgrade the kernel',
  }
}

export function multiQueueCheck(probe: ProbeResult): DoctorCheck {
  const name = 'multi-queue TUN'
  if (probe.kind === 'refused')
    return { name, state: 'optional', detail: 'unknown, because no test device could be opened', remedy: '' }
  if (probe.multiQueue) return ok(name, 'a node can use several CPU cores')
  const remedy = 'use Linux 3.8 or later, or links with "driver: ethernet", which do not need it'
  return {
    name,
    state: 'optional',
    detail: 'not supported, so a node on a TUN or TAP device uses only one CPU core',
    remedy,
  }
}

function stateCheck(): DoctorCheck {
  const name = 'state directory'
  try {
    trialDirectory().prepare()
    accessSync(stateDirectory(), constants.W_OK)
    return ok(name, stateDirectory())
  } catch (error) {
    const { code, message } = error as StackError
    const remedy = 'set PUTNEXT_STATE_DIR to a short path that you can write to'
    return { name, state: code === 'ERR_BAD_ARGUMENT' ? 'missing' : 'privilege', detail: message, remedy }
  }
}

export function toolChecks(): DoctorCheck[] {
  const tool = (name: string, use: string, remedy: string): DoctorCheck => {
    const found = findProgram([name])
    return found === null
      ? { name, state: 'optional', detail: `not installed; ${use}`, remedy }
      : ok(name, found)
  }
  const cap = loadOptionalPackage('cap')
  return [
    tool(
      'ip',
      'needed only to inspect namespaces by hand',
      'install iproute2 (Debian: apt-get install iproute2)',
    ),
    tool('tshark', 'useful for reading capture files', 'install tshark (Debian: apt-get install tshark)'),
    cap.kind === 'loaded'
      ? ok('package cap', cap.from)
      : {
          name: 'package cap',
          state: 'optional',
          detail: 'not available; needed only for "putnext capture --kernel any" and full tcpdump filters',
          remedy: cap.remedy,
        },
  ]
}
