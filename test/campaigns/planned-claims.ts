/** The campaign of planned operations, on real files: workers claim files by renaming them while their server restarts. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { Prng } from '../../src/stack/base/prng.ts'
import { Served } from '../support/nfs/served.ts'
import { judged, type PlannedRun } from './planned-judge.ts'

const WORKERS = ['anna', 'ben', 'cleo', 'dirk']
const FILES = 8
const LEASE_MS = 30

export function runClaims(seed: number): Promise<PlannedRun> {
  return judged(['claim'], async record => {
    const random = new Prng(seed)
    const served = await Served.start(LEASE_MS)
    try {
      for (const folder of ['todo', ...WORKERS]) mkdirSync(served.path(folder))
      const clients = await Promise.all(WORKERS.map(() => served.connect()))
      for (let file = 1; file <= FILES; file++) {
        writeFileSync(served.path(`todo/${file}`), '')
        // The server stops with this rename in its hands, and others on their way.
        let left = file % 2 === 0 ? 1 + random.below(2) : 0
        let restart: Promise<void> | undefined
        record.log.push(`file ${file}: ${left === 0 ? 'no restart' : `a restart at rename ${left}`}`)
        served.onChange = () => {
          if (--left === 0) restart = served.stop().then(() => served.serve())
        }
        const claims = WORKERS.map((name, at) =>
          record.call(`claim of ${file} by ${name}`, () =>
            clients[at]!.rename(`todo/${file}`, `${name}/${file}`),
          ),
        )
        await Promise.all(claims)
        await restart
        const winners = WORKERS.filter(name => existsSync(served.path(`${name}/${file}`)))
        record.require(winners.length === 1, `file ${file} has ${winners.length} owners`)
        for (const name of winners) record.happened(`claim of ${file} by ${name}`)
      }
    } finally {
      await served.end()
    }
  })
}
