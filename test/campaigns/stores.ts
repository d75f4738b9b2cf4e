/** Runs of a lab with stores, each with the faults of its seed. */

import { fileURLToPath } from 'node:url'
import { expect } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { readLab } from '../../src/entry/lab.ts'
import { runCampaign } from '../../src/features/store/lab/campaign/run.ts'
import type { Topology } from '../../src/lab/topology/topology.ts'

const fileOf = (lab: string): string =>
  `${lab === 'far-members' ? 'test/campaigns' : 'docs/examples/labs'}/${lab}.yaml`
export const labOf = (lab: string, variables: Readonly<Record<string, string>> = {}): Topology =>
  readLab(fileURLToPath(new URL(`../../${fileOf(lab)}`, import.meta.url)), { variables })
export const LAB = labOf('stores')
/** Virtual time with faults. */
const SECONDS = 2

/** Expects that the run of a seed finds no problem. */
export async function expectWell(seed: number, lab = 'stores', seconds = SECONDS): Promise<void> {
  const { problems } = await runCampaign(FEATURES, labOf(lab), seed, { seconds })
  expect(problems, `again: putnext sim replay ${fileOf(lab)} ${seed} --seconds ${seconds}`).toEqual([])
}
