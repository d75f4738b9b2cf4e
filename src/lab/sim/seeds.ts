/** Lists of seeds as users write them, and their division among processes. */
import { StackError } from '../../stack/base/errors.ts'

/** Seeds that are computed on demand, since a campaign may have billions. */
export interface SeedList extends Iterable<number> {
  readonly length: number
  at(index: number): number | undefined
}

function refuse(message: string): never {
  throw new StackError('ERR_BAD_ARGUMENT', message)
}

function createSeedList(length: number, at: SeedList['at']): SeedList {
  return {
    length,
    at,
    *[Symbol.iterator]() {
      for (let index = 0; index < length; index++) yield at(index)!
    },
  }
}

/**
 * Reads seeds and ranges, as `1-100,205`.
 * @param label - start of the text in messages, as `--seeds `
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function parseSeeds(text: string, label: string): SeedList {
  const ranges = text.split(',').map(part => {
    const [, from, to = from] = /^(\d{1,10})(?:-(\d{1,10}))?$/.exec(part.trim()) ?? []
    if (from === undefined)
      refuse(`${label}${text}: "${part}" is not a seed or a range; write: ${label}1-100,205`)
    if (Number(to) < Number(from)) refuse(`${part} has no seed in it; write: ${label}${to}-${from}`)
    return { first: Number(from), count: Number(to) - Number(from) + 1 }
  })
  const length = ranges.reduce((sum, { count }) => sum + count, 0)
  return createSeedList(length, index => {
    for (const { first, count } of ranges) {
      if (index < count) return first + index
      index -= count
    }
    return undefined
  })
}

/** Returns the seeds in `PUTNEXT_SEED`, if it is set. @throws StackError `ERR_BAD_ARGUMENT` */
export function seedsIn(env: NodeJS.Dict<string>): SeedList | undefined {
  const text = env['PUTNEXT_SEED']?.trim()
  return text ? parseSeeds(text, 'PUTNEXT_SEED=') : undefined
}

/**
 * With `PUTNEXT_SHARD=2/8`, keeps the second seed and every eighth after it. A list with fewer seeds than shards stays
 * whole, so that no shard passes without a run.
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function selectShard(seeds: SeedList, env: NodeJS.Dict<string>): SeedList {
  const text = env['PUTNEXT_SHARD']?.trim()
  if (!text) return seeds
  const [shard = 0, shards = 0] = /^\d{1,9}\/\d{1,9}$/.test(text) ? text.split('/').map(Number) : []
  if (shard < 1 || shard > shards)
    refuse(`PUTNEXT_SHARD=${text}: write the shard's number and their count, from 1/8 to 8/8 for eight`)
  if (seeds.length < shards) return seeds
  const length = Math.ceil((seeds.length - shard + 1) / shards)
  return createSeedList(length, index => seeds.at(shard - 1 + index * shards))
}
