// Loads the addon of a package that contains it. In a registry, addon_by_platform.js takes this file's place.
'use strict'

try {
  module.exports = require('./libquorumlock.node') // A literal path, so that bundlers find the file.
} catch (/** @type {any} */ cause) {
  if (cause.code === 'ERR_DLOPEN_DISABLED') {
    throw Object.assign(new Error('quorumlock: this process may not load native addons. With --permission, also pass ' +
      '--allow-addons, and don\'t pass --no-addons'), { code: cause.code })
  }
  const problem = cause.code === 'MODULE_NOT_FOUND'
    ? 'libquorumlock.node is missing. Install with scripts enabled, and keep the file beside a bundle'
    : `the addon does not load on ${process.platform}-${process.arch}. Install the package for this system, processor and ` +
      'C library (glibc or musl), or install from source'
  throw Object.assign(new Error(`quorumlock: ${problem} (${cause.message.split('\n')[0]})`), { code: cause.code })
}
