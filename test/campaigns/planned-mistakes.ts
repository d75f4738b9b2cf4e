/** Faults that releases had in planned operations, and the part of the campaign that finds each. */
import type { Mistake } from '../support/sim/mistaken.ts'

interface Found extends Mistake {
  readonly script: 'planned.ts' | 'planned-claims.ts'
  /** The problem that it causes. */
  readonly shows: RegExp
}

export const MISTAKES: readonly Found[] = [
  {
    name: 'the old instance of a service that has moved is not fenced',
    file: 'src/features/cluster/service/moving/instance.ts',
    right: 'store: tenure.store,',
    wrong: 'store,',
    script: 'planned.ts',
    shows: /a former owner of tickets has written after its successor/,
  },
  {
    name: 'MapReduce closes the member when the centre changes it',
    file: 'src/features/cluster/service/mapreduce/service.ts',
    right: 'await this.member.stopWork(GROUP)',
    wrong: 'await this.member.leave()',
    script: 'planned.ts',
    shows: /after set mapreduce.* has left its cluster/,
  },
  {
    name: '"no such file" after a lost rename counts as success',
    file: 'src/features/nfs/client/volume.ts',
    right: 'if (isLost && error instanceof FilesError) throw new UnknownChange(error)',
    wrong: "if (isLost && isStatus(error, 'NFS3ERR_NOENT')) return undefined as never",
    script: 'planned-claims.ts',
    shows: /claim .* was reported as done, but did not happen/,
  },
]
