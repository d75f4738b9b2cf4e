import { counted } from '../../../stack/base/text/quantities.ts'
import type { ProductStatus } from '../../shared/product-types.ts'

export function centreLines(centre: NonNullable<ProductStatus['centre']>): string[] {
  const { address, unreachable, applied, isOnTrial, packages, pending, refused, serving, problems } = centre
  const { crashes } = centre
  const image =
    applied === null ? 'only its own file' : `assignment ${applied}${isOnTrial ? ', on trial' : ''}`
  const versions = Object.entries(packages).map(([name, version]) => `${name} ${version}`)
  return [
    `  centre ${address.join(', ')}: ${unreachable === null ? 'reached' : 'not reached'}; ${image}`,
    ...(unreachable === null ? [] : [`  warning: ${unreachable}`]),
    ...(versions.length === 0 ? [] : [`  packages: ${versions.join(', ')}`]),
    ...(pending.length === 0 ? [] : [`  after a restart: ${pending.join(', ')}`]),
    ...(refused === null ? [] : [`  refused: ${refused.replaceAll('\n', '; ')}`]),
    ...(serving ? [] : ['  warning: the services have not started']),
    ...(crashes === undefined
      ? []
      : [
          `  warning: crashed ${counted(crashes.count, 'time')} in the last hour, last: ${crashes.reason.replaceAll('\n', '; ')}`,
        ]),
    ...problems.map(problem => `  warning: ${problem}`),
  ]
}
