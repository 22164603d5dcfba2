module.exports = require('./replacement.cjs');
