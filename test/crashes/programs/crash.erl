%% Fails in the way that its argument names.
-module(crash).
-export([main/1, init/1, handle_call/3, handle_cast/2, append_entry/2]).

main([match]) -> append_entry(match, 1), halt();
main([process]) -> spawn(fun() -> append_entry(match, 1) end), timer:sleep(300), halt();
main([server]) ->
    {ok, Server} = gen_server:start(?MODULE, [], []),
    gen_server:cast(Server, match), timer:sleep(300), halt();
main([logged]) -> logger:error("the peer did not answer: ~p", [{badmatch, timeout}]), timer:sleep(300), halt().

append_entry(match, Index) ->
    {ok, _} = lists:keyfind(Index, 1, []).

init([]) -> {ok, 1}.
handle_call(_, _, Index) -> {reply, ok, Index}.
handle_cast(How, Index) -> append_entry(How, Index), {noreply, Index}.
