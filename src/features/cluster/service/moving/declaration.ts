/** Declares the service `programs`: user services that move between nodes. */

import * as v from 'valibot'
import { declareClusterService } from '../../../../distributed/serving/cluster-service.ts'
import { byName, portNumber } from '../../../../node/services/options.ts'
import { isServiceName } from '../../../naming/service/declaration.ts'
import type { ProgramConfig, ProgramsConfig } from './start.ts'

const PROGRAMS_MAX = 64

const module = v.pipe(
  v.string(),
  v.nonEmpty('must be a file or a package'),
  v.description('A path relative to this file, or the name of an installed package'),
)

const program = v.union(
  [
    v.pipe(
      module,
      v.transform((path): ProgramConfig => ({ module: path })),
    ),
    v.strictObject({
      module,
      port: v.pipe(
        v.optional(portNumber),
        v.description(
          "TCP and UDP port. By default, the node chooses a port, and clients find it through the service's name",
        ),
      ),
    }),
  ],
  'must be a module, or {module: PATH, port: N}',
)

const NAME = 'has 1 to 62 lower-case letters, digits and hyphens'

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.pipe(
          byName(
            v.pipe(
              v.string(),
              v.check((name: string) => isServiceName(name), NAME),
            ),
            program,
          ),
          v.check(map => Object.keys(map).length <= PROGRAMS_MAX, `at most ${PROGRAMS_MAX} services`),
        ),
      ],
      'must be {NAME: MODULE}, or false',
    ),
    false,
  ),
  v.transform((value): ProgramsConfig | null => (value === false ? null : value)),
  v.description(
    'Your own movable services that this node can run. Each service runs on one node at a time. Write ' +
      '{NAME: MODULE}, or {NAME: {module: MODULE, port: N}} for a fixed port',
  ),
)

export const programs = declareClusterService({
  grants: 'data',
  openBecause: "It runs the user's own code, which decides whom it serves",
  options,
  required: ['a module', 'NAME: MODULE'],
  inLab: { '*': 'module', '*.module': 'module' },
  underTrust: { hosted: Object.keys },
  needs: { names: 'clients find them by name: add {names: true}' },
  async dryRun(given, { importFile }) {
    const { ProgramFile } = await import('./program-file.ts')
    for (const { module } of Object.values(given)) await ProgramFile.load(() => importFile(module))
  },
  start: async (given, context) => (await import('./start.ts')).startPrograms(given, context),
})
