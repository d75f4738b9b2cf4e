/** Checks the settings of this machine's kernel hosts against it, before anything starts. */
import { existsSync } from 'node:fs'
import { tryActions } from '../../../stack/host/enter.ts'
import { ERRNO } from '../../../stack/host/host-error.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { sysctlPath } from '../../../stack/host/sysctl.ts'
import type { LabDiagnostic } from '../../topology/diagnostics.ts'
import { nodesHere } from '../../topology/placement.ts'
import { linksOf, type Topology } from '../../topology/topology.ts'
import { podman } from './container.ts'

type Verdict = string | null

const MACHINE_WIDE = 'this setting belongs to the whole machine: set it there'

/** Tries a setting in a network namespace that ends at once. If there can be no trial, the start decides. */
function trySysctl(path: string, value: string): Verdict {
  // Linux lets every namespace write this one.
  if (path.endsWith('/nf_hooks_lwtunnel')) return MACHINE_WIDE
  if (process.platform !== 'linux') return null
  const direct = tryActions(['network'], ['set', path, value])
  const failure = direct?.step === 'unshare' ? tryActions(['user'], ['set', path, value]) : direct
  if (failure?.step === 'link') return 'the kernel refuses this value'
  if (failure?.step !== 'proc' || failure.errno === ERRNO.EROFS) return null
  return failure.errno === ERRNO.EACCES || failure.errno === ERRNO.EPERM
    ? MACHINE_WIDE
    : "a host has no such setting or interface; 'sysctl -a' in a host lists its settings"
}

async function findImage(image: string): Promise<Verdict> {
  if (findProgram(['podman']) === null) return 'an image needs podman: install it'
  const failure = await podman(['image', 'inspect', '--format={{.Id}}', image])
  return (
    failure && `podman finds no image ${image}: pull, build or import it first, as this user (${failure})`
  )
}

export async function checkHosts(topology: Topology): Promise<LabDiagnostic[]> {
  const diagnostics: LabDiagnostic[] = []
  // The hosts of a range have the same settings.
  const verdicts = new Map<string, Verdict>()
  for (const { name, host: { workdir, image, sysctls = {} } = {} } of nodesHere(topology)) {
    const check = async (keys: string[], subject: string, validate: () => Verdict | Promise<Verdict>) => {
      const id = `${keys[0]} ${subject}`
      if (!verdicts.has(id)) verdicts.set(id, await validate())
      const message = verdicts.get(id)
      if (message) diagnostics.push({ path: ['nodes', name, ...keys], message })
    }
    if (workdir !== undefined)
      await check(['workdir'], workdir, () =>
        existsSync(`${workdir}/.`) ? null : `there is no folder ${workdir}`,
      )
    if (image !== undefined) await check(['image'], image, () => findImage(image))
    const ends = linksOf(topology, name).flatMap(link => link.ends.filter(end => end.node === name))
    for (const [setting, value] of Object.entries(sysctls)) {
      // The loopback stands in for the host's interfaces.
      const path = sysctlPath(setting).replace(/(?<=\/(?:conf|neigh)\/)[^/]+/, device =>
        ends.some(end => end.interface === device) ? 'lo' : device,
      )
      await check(['sysctls', setting], `${path} ${value}`, () => trySysctl(path, value))
    }
  }
  return diagnostics
}
