// Fails in the way that its argument names.
#include <cassert>
#include <glog/logging.h>
#include <stdexcept>
#include <string>
#include <vector>

namespace raft {
struct Log {
    std::vector<int> entries;

    std::vector<int> append(const std::string &how, int index) {
        if (how == "assert") assert(entries.size() > 1);
        if (how == "check") CHECK_EQ(index, 7) << "the log has a gap";
        if (how == "fatal") LOG(FATAL) << "term " << index << " has two leaders";
        if (how == "range") entries.at(index);
        if (how == "throw") throw std::runtime_error("cannot write entry " + std::to_string(index));
        if (how == "handler") {
            google::InstallFailureSignalHandler();
            entries[0] = index;
        }
        if (how == "logged") LOG(ERROR) << "Check failed: the peer did not answer, trying again";
        return entries;
    }
};
}

int main(int words, char **word) {
    google::InitGoogleLogging(word[0]);
    raft::Log().append(word[1], words);
}
