// The releases that figures are held against. Their dates stand here because a clone may lack the history.

/**
 * @typedef {object} Release
 * @property {string} version
 * @property {string} commit the last one that the release has
 * @property {string} date of that commit, in ISO 8601 format and UTC
 * @property {Readonly<Record<string, string>>} mayFall figures that scripts/check-speed lets fall below those of this
 *   release, by their names in its table, each with the reason
 */

/** Oldest first. @type {readonly Release[]} */
export const RELEASES = [
  {
    version: '0.2.0',
    commit: 'b69ddd97fcb27eac4b4531d60b4f65c77eb5719f',
    date: '2026-12-22T21:05:07Z',
    mayFall: {},
  },
  {
    version: '0.3.0',
    commit: 'e2d512d9adb25c29f6e03ef5415052de7e9aa3cc',
    date: '2026-12-26T18:03:30Z',
    mayFall: {},
  },
  {
    version: '0.4.0',
    commit: 'd5a5bc87b9ccccd88e87aa96865e0e47fd356d7f',
    date: '2026-12-29T23:37:08Z',
    mayFall: {},
  },
  {
    version: '0.5.0',
    commit: '75ee09eb5f494a8995247d7b9b59961277dbdc17',
    date: '2026-12-31T19:54:21Z',
    mayFall: Object.fromEntries(
      ['200µs', '1ms', '20ms', '300ms'].map(delay => [
        `link delay: ${delay}, error %`,
        'the release read the delay from ping, which rounds it to three digits',
      ]),
    ),
  },
  {
    version: '0.6.0',
    commit: 'c07041e619ce58963aa7b45c4167c0da21857ef2',
    date: '2027-01-03T13:39:08Z',
    mayFall: {},
  },
  {
    version: '0.7.0',
    commit: 'b11146a0b75af2e74702a354c4fc105ca03d765e',
    date: '2027-01-05T08:18:40Z',
    mayFall: {},
  },
]

export const LAST_RELEASE = /** @type {Release} */ (RELEASES.at(-1))

/**
 * Earliest date of a published figure. The figures of a release are taken before its last commit, so they are current
 * if they are newer than the release before it.
 */
export const FIGURES_SINCE = /** @type {Release} */ (RELEASES.at(-2)).date
