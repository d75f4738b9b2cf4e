import { NODE_MODULES, runProbe } from './run-probe.mjs'
import { SETTINGS_IN_PROCESS } from './tcp-settings.mjs'

/** Loads only the probe's own file, since each simulation loads its files anew. */
export async function run(title) {
  const [, file, ownTitle] = /^(.*?): (.*)/.exec(title)
  const { default: probes } = await import(`../probes/${file}.probes.mjs`)
  const probe = probes.find(each => each.title === ownTitle)
  return runProbe(probe, { ...NODE_MODULES, ...SETTINGS_IN_PROCESS, slowAddress: process.env.PROBE_FAR })
}
