import { readFileSync } from 'node:fs'
import { IS_BUNDLED, PACKAGE_ROOT } from '../../stack/host/package-path.ts'

/** The version of this package. */
export const VERSION: string = IS_BUNDLED
  ? '%PACKAGE_VERSION%' // The build replaces this mark.
  : JSON.parse(readFileSync(`${PACKAGE_ROOT}package.json`, 'utf8')).version
