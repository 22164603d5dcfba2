console.log('loaded');
exports.sep = '|';
