/** Declares the service `files`: an HTTP server for the files of a directory. */

import * as v from 'valibot'
import { declareService, onTcp } from '../declaration.ts'
import { addressOption, directoryOption, type KernelBinding, kernel, portOption } from '../options.ts'

/** Where a node's HTTP file server listens, and what it serves. */
export interface FilesConfig extends KernelBinding {
  readonly directory: string
  readonly port: number
  readonly listings: boolean
  readonly hidden: boolean
  readonly symlinks: 'none' | 'inside' | 'all'
}

const HTTP_PORT = 80

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.strictObject({
          directory: directoryOption('Directory to serve, relative to this file'),
          port: portOption(HTTP_PORT, 'TCP port (80)'),
          address: addressOption,
          kernel,
          listings: v.pipe(
            v.optional(v.boolean(), true),
            v.description('List directories that have no index.html (true)'),
          ),
          hidden: v.pipe(
            v.optional(v.boolean(), false),
            v.description(
              'Serve files whose names begin with a dot (false). The directory .well-known is always served',
            ),
          ),
          symlinks: v.pipe(
            v.optional(v.picklist(['none', 'inside', 'all']), 'inside'),
            v.description(
              'Which symbolic links to follow: none, all, or inside (the default), which follows only ' +
                'links that stay in the directory',
            ),
          ),
        }),
      ],
      'must be {directory: PATH}, or false',
    ),
    false,
  ),
  v.transform((value): FilesConfig | null => (value === false ? null : value)),
  v.description('Serves the files of a directory over HTTP. Example: {directory: PATH, port: 80}'),
)

export const files = declareService({
  grants: 'data',
  openBecause: 'It is a web server: it publishes a folder, and changes nothing',
  sharesProcess: true,
  options,
  required: ['a directory', 'directory: PATH'],
  belongsToNetwork: true,
  inLab: { directory: 'path' },
  needsRealTime: true,
  ports: onTcp,
  processors: () => 'all',
  errorRate: { done: ['files-answered'], failed: ['files-failed', 'files-refused-full'] },
  underTrust: { protocols: ['http/1.1'], checksCalls: true },
  dryRun: async (given, context): Promise<unknown> => (await files.start(given, context)).release(),
  async start(given, { network, path, warn }) {
    const { startFileService } = await import('./file-service.ts')
    const service = await startFileService(network, {
      ...given,
      directory: path(given.directory),
      reportLimit: warn,
    })
    return {
      get counters() {
        return service.counters
      },
      release: () => service.close(),
    }
  },
})
