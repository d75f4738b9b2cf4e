/** The other userspace stacks that `bench tcp` and `bench udp` measure where they are installed. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import { BUILD_SCRIPT, FAR, FAR_V6, LINGER_US, peerPath, TUN } from './peers.ts'
import type { ScenarioOptions } from './scenario-run.ts'

const BASELINES = [
  { name: 'gvisor', title: 'gVisor netstack', packages: 'golang-go golang-gvisor-gvisor-dev' },
  { name: 'lwip', title: 'lwIP', packages: 'liblwip-dev' },
] as const

const BUILD_TIMEOUT_MS = 600_000
export const BASELINE_ARGUMENTS = [`--linger=${LINGER_US}`, TUN, FAR, FAR_V6] as const

export interface BaselineStack {
  readonly name: (typeof BASELINES)[number]['name']
  /** With the version. */
  readonly title: string
}

/** Compiles the baselines' programs if need be. @returns those that run, and a warning for each of the others */
export async function findBaselines(
  { signal, onProgress }: Pick<ScenarioOptions, 'signal' | 'onProgress'>,
  pathOf = peerPath,
): Promise<{ rivals: BaselineStack[]; absent: string[] }> {
  const outputOf = (program: string, option: string): Promise<{ stdout: string } | null> =>
    promisify(execFile)(program, [option], { signal, timeout: BUILD_TIMEOUT_MS }).catch(() => null)
  onProgress?.('looking for gVisor and lwIP; compiling for them takes up to a minute, once')
  await outputOf(`${PACKAGE_ROOT}${BUILD_SCRIPT}`, '--rivals')
  const baselines: BaselineStack[] = []
  const absent: string[] = []
  for (const { name, title, packages } of BASELINES) {
    const version = await outputOf(pathOf(`tun-${name}`), '--version')
    if (version === null) absent.push(`${title} is left out. On Debian 12: apt-get install ${packages}`)
    else baselines.push({ name, title: `${title} ${version.stdout.trim()}` })
  }
  signal?.throwIfAborted()
  return { rivals: baselines, absent }
}
