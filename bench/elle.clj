; Checks a history.edn with Elle, and prints whether it is strictly serializable.
; Usage: elle.clj list-append|rw-register FILE.
(require '[clojure.edn :as edn] '[clojure.java.io :as io] '[jepsen.history :as history])

(let [[workload file] *command-line-args*
      check (requiring-resolve (symbol (str "elle." workload) "check"))
      operations (with-open [lines (io/reader file)]
                   (into [] (map (comp history/op edn/read-string)) (line-seq lines)))
      verdict (check {:consistency-models [:strict-serializable]} (history/history operations))]
  (println (:valid? verdict))
  (shutdown-agents))
