import type { OptionSpec } from './command.ts'

export const STRICT_OPTION: OptionSpec = {
  type: 'flag',
  summary:
    'exit with code 3 if the verdict has a warning, such as late packets; see docs/guides/experiments.md#the-verdict',
}
