/** Declares the service `console`: the log, the plumbing, a shell and other terminals of a node, for remote users. */
import { declareService, onTcp } from '../../../node/services/declaration.ts'
import { addressNeedsKernel } from '../../../node/services/options.ts'
import { consoleOptions } from './options.ts'

export const consoleService = declareService({
  grants: 'code',
  options: consoleOptions,
  ports: onTcp,
  needsRealTime: true,
  inLab: { 'terminals.*.device': 'path', from: 'callers' },
  // A shell can do all that its node can, so the default rule is empty.
  underTrust: { rules: { console: [] }, checksCalls: true },
  describe: ({ shell }) => (shell === false ? [] : ['a remote shell']),
  check: addressNeedsKernel,
  start: async (given, context) => (await import('./service.ts')).ConsoleService.start(given, context),
})
