/** The kernel's traffic control, which joins the TAP devices of a stack's links to their other ends. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { StackError } from '../../stack/base/errors.ts'
import { enterArgv } from '../../stack/host/enter.ts'
import type { LinkControl } from '../../stack/host/netlink/links.ts'
import { compiledFile } from '../../stack/host/package-path.ts'

const MODULES = ['sch_ingress', 'cls_u32', 'act_mirred']
/** Longest time of the trial, in ms. */
const PROBE_TIMEOUT_MS = 60_000

function redirectsUnsupported(cause?: unknown): StackError {
  const message = `cannot give a stack a link: the kernel lacks one of ${MODULES.join(', ')}`
  const load = `sudo modprobe -a ${MODULES.join(' ')}`
  return new StackError(
    'ERR_NOT_SUPPORTED',
    cause instanceof Error ? `${message} (${cause.message})` : message,
    {
      hint: `only root can load them (for a container, on its host): ${load}; or use --mode inproc, which needs none of them`,
      cause,
    },
  )
}

/** Sends all that arrives on one device out through another. @throws StackError `ERR_NOT_SUPPORTED` with a remedy */
export function redirectFrames(control: Pick<LinkControl, 'redirect'>, from: string, to: string): void {
  try {
    control.redirect(from, 'ingress', to)
  } catch (cause) {
    throw redirectsUnsupported(cause)
  }
}

/**
 * Tries {@link redirectFrames} in a namespace of its own. That takes a process, so a lab does not ask before it starts:
 * its first link fails with the same remedy.
 * @throws StackError `ERR_NOT_SUPPORTED`
 */
export function requireRedirects(mode: 'direct' | 'user-namespace'): void {
  if (MODULES.every(name => existsSync(`/sys/module/${name}`))) return
  const [helper, ...words] = enterArgv(mode === 'direct' ? ['network'] : ['user'])
  const probe = [process.execPath, compiledFile('cli/main.js'), 'doctor-probe', '--json']
  const { stdout } = spawnSync(helper, [...words, ...probe], { encoding: 'utf8', timeout: PROBE_TIMEOUT_MS })
  if (probeResult(stdout)?.canRedirect === false) throw redirectsUnsupported()
}

/** A probe that did not start, or was killed, has no result. */
function probeResult(stdout: string): { readonly canRedirect?: false } | undefined {
  try {
    return JSON.parse(stdout).result
  } catch {
    return undefined
  }
}
