// Loads the addon from the optional dependency that npm has chosen. bindings/node/build takes their names from here.
'use strict'

const system = `${process.platform}-${process.arch}`
// With some lock files, npm installs both addons for Linux. That for musl comes first, because glibc never loads it.
const platforms = process.platform === 'linux' ? [`${system}-musl`, `${system}-glibc`] : [system]
/** @type {NodeJS.ErrnoException[]} */
const causes = []

/**
 * Bundlers follow only literal names, and allow a missing package only inside `try`.
 * @param {string} platform
 */
function load(platform) {
  try {
    if (platform === 'linux-x64-glibc') return require('@quorumlock/linux-x64-glibc')
    if (platform === 'linux-x64-musl') return require('@quorumlock/linux-x64-musl')
    if (platform === 'linux-arm64-glibc') return require('@quorumlock/linux-arm64-glibc')
    if (platform === 'linux-arm64-musl') return require('@quorumlock/linux-arm64-musl')
    if (platform === 'win32-x64') return require('@quorumlock/win32-x64')
    if (platform === 'darwin-arm64') return require('@quorumlock/darwin-arm64')
  } catch (/** @type {any} */ cause) {
    causes.push(cause)
  }
}

function failure() {
  if (causes.length === 0) {
    return new Error(`quorumlock: there is no package for ${system}. There are packages for Linux on x64 and arm64, ` +
      'Windows on x64, and macOS on arm64. `node -p process.arch` shows which processor your Node.js is for')
  }
  const cause = causes.findLast(({ code }) => code !== 'MODULE_NOT_FOUND')
  if (cause?.code === 'ERR_DLOPEN_DISABLED') {
    return Object.assign(new Error('quorumlock: this process may not load native addons. With --permission, also pass ' +
      '--allow-addons, and don\'t pass --no-addons'), { code: cause.code })
  }
  const problem = cause === undefined
    ? `${platforms.map((platform) => `@quorumlock/${platform}`).join(' or ')} is not installed`
    : `the addon does not load on ${system} (${cause.message.split('\n')[0]})`
  return Object.assign(new Error(`quorumlock: ${problem}. Delete node_modules, and run "npm install" on this system, ` +
    'without --omit=optional'), { code: (cause ?? causes[0]).code })
}

let addon
for (const platform of platforms) addon ??= load(platform)
if (addon === undefined) throw failure()
module.exports = addon
