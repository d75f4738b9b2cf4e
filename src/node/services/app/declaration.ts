/** Declares the service `app`: an unchanged program for Node.js that runs inside the node, on its sockets. */
import * as v from 'valibot'
import { declareService } from '../declaration.ts'

export interface AppConfig {
  readonly module: string
  readonly args: readonly string[]
  readonly processors: number | 'all'
}

const module = v.pipe(
  v.string('must be a file or a package'),
  v.nonEmpty('must be a file or a package'),
  v.description('The program, as a path relative to this file or the name of an installed package'),
)

const PROCESSORS_MESSAGE = 'must be a number of threads, or all'

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        module,
        v.strictObject({
          module,
          args: v.pipe(
            v.optional(v.array(v.string('must be text in quotes')), []),
            v.description('Arguments that the program receives in process.argv'),
          ),
          processors: v.pipe(
            v.optional(
              v.union(
                [
                  v.literal('all'),
                  v.pipe(v.number(), v.integer(PROCESSORS_MESSAGE), v.minValue(1, PROCESSORS_MESSAGE)),
                ],
                PROCESSORS_MESSAGE,
              ),
              'all',
            ),
            v.description("Maximum number of the node's threads that run the program (all)"),
          ),
        }),
      ],
      'must be a module, {module: PATH}, or false',
    ),
    false,
  ),
  v.transform((value): AppConfig | null => {
    if (value === false) return null
    return typeof value === 'string' ? { module: value, args: [], processors: 'all' } : value
  }),
  v.description(
    'Runs an unchanged Node.js program on each thread of the node. Write MODULE, or {module: ' +
      'MODULE, processors: N}',
  ),
)

export const app = declareService({
  grants: 'data',
  openBecause: "It runs the user's own code, which decides whom it serves",
  options,
  required: ['a module', 'module: PATH'],
  inLab: { '': 'module', module: 'module' },
  needsRealTime: true,
  // A program cannot be unloaded.
  fixes: ['app'],
  describe: ({ module }) => [`app ${module}`],
  underTrust: { protocols: ['http/1.1'] },
  processors: ({ processors }) => processors,
  loadsCode: true,
  start: async (given, context) => (await import('./start.ts')).startApp(given, context),
})
